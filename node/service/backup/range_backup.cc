#include "node/service/backup/range_backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/service/antientropy/intact_owner.h"
#include "node/service/records/divided_keys.h"
#include "node/service/records/key_properties.h"
#include "node/service/replica/stubs/object_scan.h"

namespace dynamo {
namespace {

constexpr size_t kPageObjects = 4096;

}  // namespace

RangeBackup::RangeBackup(LocalShard* shard, AntiEntropy* anti_entropy, consistent::Groups* groups, Throttle* throttle,
                         peer::BackupPart request)
    : shard_(shard),
      anti_entropy_(anti_entropy),
      groups_(groups),
      throttle_(throttle),
      request_(std::move(request)),
      range_(NameOf(request_.range())),
      types_(request_.types().begin(), request_.types().end()) {}

Status RangeBackup::MayWrite() const {
  if (Status owns = CheckOwnsRange(*shard_, request_.range()); !owns) return owns;
  const Topology& topology = shard_->topology();
  for (const std::string& name : types_) {
    const auto type = topology.types.find(name);
    if (type != topology.types.end() && PlacedBy(type->second) == range_.n_val) continue;
    return Fail(Errc::kConflict, fmt::format("the N of bucket type {} has changed", name));
  }
  return {};
}

Async<Status> RangeBackup::Open() {
  const ShardEnv& env = shard_->env;
  auto storage = env.backups->Open(request_.url());
  if (!storage) co_return Fail(std::move(storage.error()));
  storage_ = std::move(*storage);
  if (Status same = co_await CheckSameFolder(storage_, RunningOf(request_.backup())); !same) co_return same;
  if (!request_.parent().empty()) parents_.push_back(request_.parent());
  parents_.insert(parents_.end(), request_.later_parents().begin(), request_.later_parents().end());
  co_return Status{};
}

Async<Status> RangeBackup::ChoosePart(Hash128 position) {
  const ShardEnv& env = shard_->env;
  const auto has_passed_parent = [&] {
    return !parents_.empty() && (parent_.positions().empty() || *parent_.positions().rbegin() < position.high);
  };
  const size_t objects_max = shard_->config->backup_index_objects * (parent_.positions().empty() ? 1 : 2);
  if (writer_ && !has_passed_parent() && objects_of_part_ < objects_max) co_return Status{};
  if (Status ended = co_await EndPart(); !ended) co_return ended;
  for (; has_passed_parent(); parents_.pop_front()) {
    Result<peer::BackupIndex> read = co_await ReadParent(parents_.front());
    if (!read) env.log.Warn("earlier_backup_not_used error={}", read.error().message);
    parent_ = std::move(read).value_or(peer::BackupIndex());
  }
  writer_.emplace(
      fmt::format("{}/{}-{}-{:016x}", request_.backup(), range_.partition, range_.n_val, env.random->Secret()),
      parent_);
  objects_of_part_ = 0;
  co_return Status{};
}

Async<Status> RangeBackup::EndPart() {
  if (!writer_) co_return Status{};
  auto files = writer_->Finish(result_.index().empty() ? &result_ : result_.add_later_parts());
  writer_.reset();
  if (!files) co_return Fail(std::move(files.error()));
  co_return co_await Put(std::move(*files));
}

// Packs may have gone without a deletion: rules of a bucket and scheduled jobs remove old files. A new backup that used
// them would lack their objects.
Async<Result<peer::BackupIndex>> RangeBackup::ReadParent(std::string name) {
  auto index = co_await ReadBackupFile<peer::BackupIndex>(storage_, name);
  if (!index) co_return index;
  for (const peer::BackupPack& pack : index->packs()) {
    const uint64_t last = std::max<uint64_t>(pack.bytes(), 1) - 1;
    const Result<Bytes> end = co_await storage_->Get(pack.name(), last, 1);
    if (!end) co_return Fail(end.error().code, pack.name() + ": " + end.error().message);
    if (end->empty()) co_return Fail(Errc::kCorrupt, pack.name() + ": cut off");
  }
  co_return index;
}

Async<Result<peer::BackedUpPart>> RangeBackup::Run() {
  const Status may = MayWrite();
  if (!may) co_return Fail(may.error());
  const Status opened = co_await Open();
  if (!opened) co_return Fail(opened.error());
  result_.set_partition(range_.partition);
  result_.set_n_val(range_.n_val);
  result_.set_owners(static_cast<uint32_t>(shard_->OwnersOf(range_.partition, range_.n_val).size()));
  if (Status current = co_await CatchUp(); !current) co_return Fail(std::move(current.error()));
  const Status written = co_await WriteObjects();
  if (!written) co_return Fail(written.error());
  const Status put = co_await EndPart();
  if (!put) co_return Fail(put.error());
  co_return std::move(result_);
}

Async<Status> RangeBackup::CatchUp() {
  if (types_.size() != 1 || !groups_->Has(*types_.begin())) {
    co_await CompareWithOwners();
    co_return Status{};
  }
  const consistent::GroupId group{*types_.begin(), range_.partition};
  auto snapshot = co_await groups_->OpenSnapshot(group);
  if (!snapshot) co_return Fail(std::move(snapshot.error()));
  snapshot_ = *std::move(snapshot);
  result_.set_consistent_type(group.type);
  result_.set_compared(result_.owners() / 2);
  co_return Status{};
}

// The copy of an owner that has dropped damaged tables is fetched, but does not count.
Async<> RangeBackup::CompareWithOwners() {
  uint32_t intact = shard_->lost_objects.MayBeIn(range_.partition) ? 0 : 1;
  const std::vector<NodeId> owners = shard_->OwnersOf(range_.partition, range_.n_val);
  for (const NodeId owner : owners) {
    if (owner == shard_->self || !shard_->IsUp(owner)) continue;
    const Status is_intact = co_await CheckIsIntact(shard_, range_, owner);
    if (co_await anti_entropy_->FetchAllOf(range_, owner) && is_intact) ++intact;
  }
  if (intact == 0) {
    result_.set_unreadable(1);
  } else {
    result_.set_compared(intact - 1);
  }
}

Async<Status> RangeBackup::WriteObjects() {
  // Only tables have stubs.
  const auto shows = types_.contains(kTablesType) ? ObjectScan::Shows::kObjects : ObjectScan::Shows::kDigests;
  KeyRange key_range = LeafKeyRange(range_.partition, shard_->topology().partitions, 0, kTreeLeaves - 1);
  for (bool more = true; more;) {
    const TopologyVersion version = shard_->topology().version;
    ObjectScan scan(&shard_->objects, key_range, shows, snapshot_.get());
    auto page = co_await scan.Next(kPageObjects, shard_->config->background_page_bytes);
    if (!page) co_return Fail(std::move(page.error()));
    const Status may = MayWrite();
    if (!may) co_return may;
    // While the page was read, the partition may have moved away, been deleted here, and come back.
    if (shard_->topology().version != version) continue;
    result_.set_unreadable(result_.unreadable() + scan.unreadable());
    for (KeyValue& stored : *page) {
      const bool last = &stored == &page->back();
      if (Status added = co_await Add(std::move(stored)); !added) co_return added;
      // A page has only the heads of large objects.
      if (bytes_read_ < shard_->config->background_page_bytes && !last) continue;
      if (Status allowed = MayWrite(); !allowed) co_return allowed;
      if (writer_) {
        if (Status put = co_await Put(writer_->TakePacks()); !put) co_return put;
      }
      co_await throttle_->Spend(std::exchange(bytes_read_, 0));
    }
    more = !scan.at_end();
    if (more) key_range.begin = scan.next_begin();
  }
  co_return Status{};
}

Async<Status> RangeBackup::Add(KeyValue stored) {
  bytes_read_ += stored.key.size() + stored.value.size();
  const Result<ObjectKey> key = ParseStorageKey(stored.key);
  if (!key || !types_.contains(key->type) || !IsBackedUp(*key)) co_return Status{};
  const Result<ObjectHeader> header = DecodeValueHeader(stored.value);
  if (!header) co_return OnUnreadable(stored.key);
  const Hash128 position = PositionOfStorageKey(stored.key);
  if (!header->has_value) co_return Status{};
  if (snapshot_ != nullptr && IsDivided(*key, stored.value)) {
    const Topology& topology = shard_->topology();
    Result<Bytes> whole =
        co_await ReadDivided(snapshot_.get(), *key, std::move(stored.value), topology.partitions, topology.ring_seed);
    if (!whole) {
      if (whole.error().code == Errc::kCorrupt) co_return OnUnreadable(stored.key);
      co_return Fail(std::move(whole.error()));
    }
    stored.value = *std::move(whole);
    bytes_read_ += stored.value.size();
  }
  if (Status chosen = co_await ChoosePart(position); !chosen) co_return chosen;
  ++objects_of_part_;
  if (writer_->Reuse(position, DigestOf(stored.value))) co_return Status{};
  if (IsHeadOfRecords(stored.value)) {
    const Result<KeyPtr> placed = PlaceStorageKey(stored.key, shard_->topology());
    Result<Bytes> whole = placed ? co_await shard_->replica.Read(*placed) : Fail(placed.error());
    if (!whole && IsOutOfMemory(whole.error()))
      co_return Fail(whole.error().code, ToString(*key) + ": " + whole.error().message);
    // If it was removed meanwhile, this node may have lost the partition: another owner is asked.
    if (!whole || whole->empty()) co_return OnUnreadable(stored.key);
    stored.value = std::move(*whole);
    bytes_read_ += stored.value.size();
  }
  const Hash128 digest = DigestOf(stored.value);
  peer::BackupRecord record;
  record.set_type(key->type);
  record.set_bucket(key->bucket);
  record.set_key(key->key);
  record.set_object(std::move(stored.value));
  writer_->Add(position, digest, std::move(record));
  co_return Status{};
}

Status RangeBackup::OnUnreadable(const Bytes& storage_key) {
  result_.set_unreadable(result_.unreadable() + 1);
  anti_entropy_->OnCorrupt(storage_key);
  return {};
}

Async<Status> RangeBackup::Put(std::vector<BackupPartWriter::File> files) {
  for (BackupPartWriter::File& file : files) {
    const Status put = co_await storage_->Put(std::move(file.name), std::move(file.content));
    if (!put) co_return put;
  }
  co_return Status{};
}

}  // namespace dynamo

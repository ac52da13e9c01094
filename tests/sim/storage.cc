#include "tests/sim/storage.h"

#include <algorithm>
#include <iterator>

#include "node/core/version/ordered_bucket.h"

namespace dynamo::sim {
namespace {

constexpr uint64_t kBlockBytes = 64u << 10;

auto BadChecksum() { return Fail(Errc::kCorrupt, "the simulated engine finds a bad checksum"); }
auto ReadError() { return Fail(Errc::kStorage, "the simulated disk cannot be read"); }

std::optional<Bytes> ValueIn(const SimDisk::Family& data, const Bytes& key) {
  const auto found = data.find(key);
  if (found == data.end()) return std::nullopt;
  return found->second;
}

std::vector<KeyValue> RangeOf(const SimDisk::Family& data, const Bytes& begin, const Bytes& end, size_t max_items,
                              size_t max_bytes) {
  std::vector<KeyValue> items;
  size_t bytes = 0;
  for (auto item = data.lower_bound(begin); item != data.end(); ++item) {
    if (!end.empty() && item->first >= end) break;
    if (!items.empty() && (items.size() >= max_items || bytes >= max_bytes)) break;
    bytes += item->first.size() + item->second.size();
    items.push_back({item->first, item->second});
  }
  return items;
}

// The forward scan that finds the same names.
NamesScan AsForward(const SimDisk::Family& names, const NamesScan& scan) {
  if (!scan.backward) return scan;
  NamesScan forward{scan.begin, scan.end, /*backward=*/false, SIZE_MAX, SIZE_MAX};
  size_t items = 0, bytes = 0;
  for (auto name = names.lower_bound(scan.end); name != names.lower_bound(forward.begin);) {
    --name;
    bytes += name->first.size() + name->second.size();
    if (++items >= scan.max_items || bytes >= scan.max_bytes) forward.begin = name->first;
  }
  return forward;
}

}  // namespace

std::optional<Bytes> SimStorage::Look(ColumnFamily family, const Bytes& key) const {
  return ValueIn(disk_->applied(family), key);
}

std::optional<Result<std::optional<Bytes>>> SimStorage::TryGet(ColumnFamily family, const Bytes& key) {
  ++disk_->lookups();
  if (disk_->rng().Chance(disk_->config().memory_misses)) {
    const PortBug bug = family == ColumnFamily::kObjects ? disk_->config().bug : PortBug::kNone;
    if (bug == PortBug::kRefusedReadIsNotFound) return Result<std::optional<Bytes>>(std::nullopt);
    if (bug == PortBug::kRefusedReadIsDamage) return Failure(family, BadChecksum());
    return std::nullopt;
  }
  if (disk_->EngineRefuses(family, key)) return Failure(family, BadChecksum());
  return Look(family, key);
}

Result<std::optional<Bytes>> SimStorage::Failure(ColumnFamily family, Result<std::optional<Bytes>> error) const {
  const bool hide = disk_->config().bug == PortBug::kReadErrorIsNotFound && family == ColumnFamily::kObjects;
  return hide ? Result<std::optional<Bytes>>(std::nullopt) : std::move(error);
}

std::optional<Result<std::optional<Bytes>>> SimStorage::DrawFailure(ColumnFamily family, const Bytes& key) {
  if (disk_->DrawReadError()) return Failure(family, ReadError());
  if (disk_->EngineRefuses(family, key)) return Failure(family, BadChecksum());
  return std::nullopt;
}

Async<> SimStorage::WaitForDisk(uint64_t bytes) {
  disk_->read_bytes() += bytes;
  const SimDiskConfig& config = disk_->config();
  Duration latency = disk_->DrawLatency(config.read_min, config.read_max);
  auto resume_later = [this, &latency](Scope::Ticket ticket) {
    world_->At(process_, world_->now() + latency, [scope = scope_, ticket] { scope->Resume(ticket); });
  };
  // Other reads can run between the blocks of a long one.
  for (; bytes > kBlockBytes && config.bytes_per_second > 0; bytes -= kBlockBytes) {
    latency += disk_->Occupy(kBlockBytes);
    co_await scope_->Suspend(resume_later);
    latency = Duration(0);
  }
  latency += disk_->Occupy(bytes);
  co_await scope_->Suspend(resume_later);
}

Async<Result<std::optional<Bytes>>> SimStorage::Get(ColumnFamily family, Bytes key) {
  // A read returns the state at some time between its call and its return.
  std::optional<Bytes> early = Look(family, key);
  const uint64_t bytes = key.size() + (early ? early->size() : 0);
  if (disk_->rng().Chance(0.5)) {
    co_await WaitForDisk(bytes);
    if (auto failure = DrawFailure(family, key)) co_return std::move(*failure);
    co_return early;
  }
  co_await WaitForDisk(bytes);
  if (auto failure = DrawFailure(family, key)) co_return std::move(*failure);
  co_return Look(family, key);
}

Async<Result<std::optional<Bytes>>> SimStorage::GetSmall(ColumnFamily family, Bytes key) {
  if (Look(family, key).value_or(Bytes()).size() > kSmallReadBytes) co_return Fail(Errc::kTooLarge, "a large value");
  co_return co_await Get(family, std::move(key));
}

Async<std::vector<Result<std::optional<Bytes>>>> SimStorage::GetMany(ColumnFamily family, std::vector<Bytes> keys,
                                                                     size_t max_bytes) {
  std::vector<Result<std::optional<Bytes>>> values;
  uint64_t bytes = 0;
  for (const Bytes& key : keys) {
    std::optional<Bytes> value = Look(family, key);
    bytes += value ? value->size() : 0;
    values.emplace_back(std::move(value));
    if (bytes >= max_bytes) break;
  }
  disk_->scanned_bytes(family) += bytes;
  co_await WaitForDisk(bytes);
  // One draw for all, as for a scan.
  if (disk_->DrawReadError()) values.back() = Failure(family, ReadError());
  for (size_t i = 0; i < values.size(); ++i) {
    if (disk_->EngineRefuses(family, keys[i])) values[i] = Failure(family, BadChecksum());
  }
  co_return values;
}

Async<Result<std::vector<KeyValue>>> SimStorage::Scan(ColumnFamily family, Bytes begin, Bytes end, size_t max_items,
                                                      size_t max_bytes) {
  return ScanOf(&disk_->applied(family), family, std::move(begin), std::move(end), max_items, max_bytes);
}

std::optional<std::vector<KeyValue>> SimStorage::TryScanNames(const NamesScan& scan) {
  if (disk_->rng().Chance(disk_->config().memory_misses)) return std::nullopt;
  const SimDisk::Family& names = disk_->applied(ColumnFamily::kNames);
  const NamesScan forward = AsForward(names, scan);
  if (disk_->HasRotten(ColumnFamily::kNames, forward.begin, forward.end)) return std::nullopt;
  ++disk_->scans_of_names();
  std::vector<KeyValue> found = RangeOf(names, forward.begin, forward.end, forward.max_items, forward.max_bytes);
  for (const KeyValue& name : found) disk_->scanned_bytes(ColumnFamily::kNames) += name.key.size() + name.value.size();
  if (scan.backward) std::ranges::reverse(found);
  return found;
}

Async<Result<std::vector<KeyValue>>> SimStorage::ScanNames(NamesScan scan) {
  ++disk_->scans_of_names();
  const NamesScan forward = AsForward(disk_->applied(ColumnFamily::kNames), scan);
  auto found = co_await Scan(ColumnFamily::kNames, forward.begin, forward.end, forward.max_items, forward.max_bytes);
  if (found && scan.backward) std::ranges::reverse(*found);
  co_return found;
}

Async<Result<std::vector<KeyValue>>> SimStorage::ScanOf(const SimDisk::Family* data, ColumnFamily family, Bytes begin,
                                                        Bytes end, size_t max_items, size_t max_bytes) {
  std::vector<KeyValue> items = RangeOf(*data, begin, end, max_items, max_bytes);
  uint64_t bytes = 0;
  for (const KeyValue& item : items) bytes += item.key.size() + item.value.size();
  disk_->scanned_bytes(family) += bytes;
  const bool full = !items.empty() && (items.size() >= max_items || bytes >= max_bytes);
  const Bytes read_to = full ? items.back().key + '\0' : end;
  co_await WaitForDisk(bytes);
  if (disk_->DrawReadError()) co_return ReadError();
  if (disk_->HasRotten(family, begin, read_to)) co_return BadChecksum();
  co_return items;
}

Async<Result<std::vector<ReadValue>>> SimStorage::GetTogether(std::vector<KeyInFamily> keys) {
  std::vector<ReadValue> found;
  for (const auto& [family, key] : keys) found.emplace_back(Look(family, key));
  co_return co_await AwaitTogether(std::move(keys), std::move(found));
}

Async<Result<std::vector<ReadValue>>> SimStorage::AwaitTogether(std::vector<KeyInFamily> keys,
                                                                std::vector<ReadValue> found) {
  uint64_t bytes = 0;
  for (size_t i = 0; i < keys.size(); ++i) {
    const size_t size = *found[i] ? (*found[i])->size() : 0;
    bytes += size;
    disk_->scanned_bytes(keys[i].family) += size;
    if (disk_->EngineRefuses(keys[i].family, keys[i].key)) found[i] = BadChecksum();
  }
  co_await WaitForDisk(bytes);
  if (disk_->DrawReadError()) co_return ReadError();
  co_return found;
}

class SimStorage::Snapshot final : public StorageScanner {
 public:
  Snapshot(SimStorage* storage, SimDisk::Family data)
      : storage_(storage), data_(std::move(data)), names_(storage->disk_->applied(ColumnFamily::kNames)) {}

  Async<Result<std::vector<KeyValue>>> Scan(ColumnFamily family, Bytes begin, Bytes end, size_t max_items,
                                            size_t max_bytes) override {
    return storage_->ScanOf(&Of(family), family, std::move(begin), std::move(end), max_items, max_bytes);
  }

  Async<Result<std::vector<ReadValue>>> GetTogether(std::vector<KeyInFamily> keys) override {
    std::vector<ReadValue> found;
    for (const auto& [family, key] : keys) found.emplace_back(ValueIn(Of(family), key));
    return storage_->AwaitTogether(std::move(keys), std::move(found));
  }

 private:
  const SimDisk::Family& Of(ColumnFamily family) const { return family == ColumnFamily::kNames ? names_ : data_; }

  SimStorage* storage_;
  SimDisk::Family data_, names_;
};

std::unique_ptr<StorageScanner> SimStorage::OpenSnapshot(ColumnFamily family, const Bytes& begin, const Bytes& end) {
  const SimDisk::Family& data = disk_->applied(family);
  return std::make_unique<Snapshot>(
      this, SimDisk::Family(data.lower_bound(begin), end.empty() ? data.end() : data.lower_bound(end)));
}

Async<Result<WriteSequence>> SimStorage::Write(WriteOps ops) {
  if (disk_->refuses_writes()) co_return Fail(Errc::kCorrupt, "a simulated compaction has met a bad checksum");
  if (disk_->is_known_stalled()) co_return Fail(Errc::kStorage, "the simulated disk has stalled");
  if (!disk_->TakeSpaceFor(ops)) co_return Fail(Errc::kReadOnly, "the simulated disk is full");
  for (const WriteOp& op : ops) last_of_[static_cast<size_t>(op.family)] = written_ + 1;
  if (gathering_.waiters.empty()) {
    world_->AtEndOfWakeUp(process_, [this] { HandDown(); });
  }
  for (WriteOp& op : ops) Gather(std::move(op));
  const WriteSequence sequence = gathering_.last = ++written_;
  co_await scope_->Suspend([this](Scope::Ticket ticket) { gathering_.waiters.push_back(ticket); });
  co_return sequence;
}

void SimStorage::Gather(WriteOp op) {
  if (op.kind == WriteOp::Kind::kAppend) {
    const auto same = std::ranges::find_if(
        gathering_.ops, [&op](const WriteOp& earlier) { return earlier.family == op.family && earlier.key == op.key; });
    if (same != gathering_.ops.end()) return static_cast<void>(same->value += op.value);
    op.kind = WriteOp::Kind::kPut;
  }
  gathering_.ops.push_back(std::move(op));
}

Async<Result<uint64_t>> SimStorage::EstimateBytes(ColumnFamily family, Bytes begin, Bytes end) {
  const SimDisk::Family& objects = disk_->applied(family);
  uint64_t bytes = 0;
  for (auto object = objects.lower_bound(begin); object != objects.end() && (end.empty() || object->first < end);
       ++object)
    bytes += object->first.size() + object->second.size();
  co_return bytes;
}

Async<Result<std::map<uint64_t, uint64_t>>> SimStorage::EstimateBytesOfBuckets() {
  std::map<uint64_t, uint64_t> bytes;
  for (const ColumnFamily family : {ColumnFamily::kObjects, ColumnFamily::kNames}) {
    const size_t name_at = family == ColumnFamily::kObjects ? kHash128Bytes : sizeof(uint64_t);
    for (const auto& [key, value] : disk_->applied(family)) {
      if (const auto bucket = BucketWithIdIn(std::string_view(key).substr(std::min(key.size(), name_at))))
        bytes[IdOfBucket(*bucket)] += key.size() + value.size();
    }
  }
  co_return bytes;
}

void SimStorage::HandDown() {
  ++batches_;
  on_the_way_.push_back(std::exchange(gathering_, {}));
  const SimDiskConfig& config = disk_->config();
  const Duration delay = disk_->DrawLatency(config.memtable_min, config.memtable_max);
  last_visible_ = std::max(last_visible_, world_->now() + delay);
  world_->At(process_, last_visible_, [this] { ApplyNext(); });
}

void SimStorage::ApplyNext() {
  const Batch batch = std::move(on_the_way_.front());
  on_the_way_.pop_front();
  disk_->Apply(batch.ops);
  visible_ = batch.last;
  for (Scope::Ticket waiter : batch.waiters) scope_->Resume(waiter);
}

bool SimStorage::ReportsEarly() const {
  const auto covers = [this](ColumnFamily family) { return last_of_[static_cast<size_t>(family)] > durable_; };
  const PortBug bug = disk_->config().bug;
  return (bug == PortBug::kObjectSyncReturnsEarly && covers(ColumnFamily::kObjects)) ||
         (bug == PortBug::kHintSyncReturnsEarly && covers(ColumnFamily::kHints));
}

Async<Status> SimStorage::Sync(WriteSequence sequence) {
  if (sequence <= durable_) co_return Status();
  // Everything that this shard has made visible is in the log before the sync begins.
  const WriteSequence covered = visible_;
  DYNAMO_CHECK(sequence <= covered);
  if (ReportsEarly()) co_return Status();
  auto wait = [this](Scope::Ticket ticket) { disk_->Sync([scope = scope_, ticket] { scope->Resume(ticket); }); };
  co_await scope_->Suspend(wait);
  durable_ = std::max(durable_, covered);
  disk_->OnSyncAwaited();
  co_return Status();
}

class SimStorage::Bulk final : public BulkWrite {
 public:
  explicit Bulk(SimStorage* storage) : storage_(storage) {}

  Async<Status> Add(WriteOps ops) override {
    std::ranges::move(ops, std::back_inserter(ops_));
    co_await storage_->WaitForDisk(/*bytes=*/0);
    co_return Status{};
  }
  Async<Status> Finish() override { return storage_->WriteBulk(std::move(ops_)); }

 private:
  SimStorage* storage_;
  WriteOps ops_;
};

std::unique_ptr<BulkWrite> SimStorage::NewBulkWrite() { return std::make_unique<Bulk>(this); }

Async<Status> SimStorage::WriteBulk(WriteOps ops) {
  if (disk_->refuses_writes()) co_return Fail(Errc::kCorrupt, "a simulated compaction has met a bad checksum");
  if (disk_->is_known_stalled()) co_return Fail(Errc::kStorage, "the simulated disk has stalled");
  if (!disk_->TakeSpaceFor(ops)) co_return Fail(Errc::kReadOnly, "the simulated disk is full");
  uint64_t bytes = 0;
  for (const WriteOp& op : ops) bytes += op.key.size() + op.value.size();
  co_await WaitForDisk(bytes);
  disk_->TakeOver(ops);
  co_return Status{};
}

}  // namespace dynamo::sim

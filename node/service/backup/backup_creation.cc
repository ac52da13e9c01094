#include "node/service/backup/backup_creation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "common/base/error_phrases.h"
#include "common/base/text.h"
#include "node/core/replication/quorum.h"
#include "node/core/topology/ns_in_use.h"
#include "node/env/async/awaited.h"
#include "node/env/async/shard_call.h"
#include "node/env/async/task_group.h"
#include "node/protocol/protocol_versions.h"
#include "node/service/backup/restored_tables.h"
#include "node/service/backup/running_mark.h"
#include "node/service/backup/stored_log.h"
#include "node/service/backup/table_cut.h"
#include "node/service/values/table/catalog.h"
#include "node/service/values/table/tables.h"

namespace dynamo {
namespace {

constexpr Duration kPartTimeout = std::chrono::hours(24);
constexpr Duration kCheckOwnerEvery = std::chrono::seconds(10);
constexpr Duration kCheckTimeout = std::chrono::seconds(5);
constexpr int kFailedChecksMax = 6;  // In a row. Then the part is given to another owner.
constexpr Duration kReadTablesFor = std::chrono::minutes(1);
constexpr Duration kRetryAfter = std::chrono::seconds(10);
constexpr Duration kRetryFor = std::chrono::minutes(10);  // Since the last part was written.
constexpr size_t kPartsAtOnceMax = 1024;
constexpr size_t kPartitionsNamed = 20;

// Other owners that must have been compared, so that one of them, or the writer, has each write that W nodes stored.
bool AreEnoughCompared(const peer::BackedUpPart& part) {
  const uint32_t w = Resolve(QuorumValue::Quorum(), {}, part.owners());
  return part.compared() + w >= part.owners();
}

bool IsComplete(const peer::BackedUpPart& part) { return part.unreadable() == 0 && AreEnoughCompared(part); }

bool IsBetter(const peer::BackedUpPart& a, const peer::BackedUpPart& b) {
  if (AreEnoughCompared(a) != AreEnoughCompared(b)) return AreEnoughCompared(a);
  return a.unreadable() < b.unreadable();
}

// Whether waiting may help.
bool MayPass(const Error& error) {
  return error.code == Errc::kUnavailable || error.code == Errc::kTimeout || error.code == Errc::kOverloaded ||
         error.code == Errc::kNotOwner || error.code == Errc::kConflict;
}

std::string Describe(const std::set<PartitionId>& partitions) {
  std::vector<PartitionId> named(partitions.begin(), partitions.end());
  const size_t more = named.size() - std::min(named.size(), kPartitionsNamed);
  named.resize(named.size() - more);
  return fmt::format("partition{} {}{}", partitions.size() == 1 ? "" : "s", fmt::join(named, ", "),
                     more == 0 ? "" : fmt::format(" and {} more", more));
}

// `down`: the names of the members that are down.
std::string DescribeEarlierWrites(const std::set<std::string>& down) {
  if (down.empty()) {
    return "hints were not delivered for five minutes: writes that nodes have missed while they were down or cut off "
           "may be missing";
  }
  return fmt::format(
      "members were down or cut off for five minutes ({}): writes that only they have stored are missing",
      fmt::join(down, ", "));
}

std::string DescribeStaleType(const std::string& name) {
  return fmt::format("bucket type {} is left out, because this site is stale and has keys that were deleted", name);
}

// The other sites are created like the first one, so they have no data before its first contact.
bool AwaitsDataOfOtherSites(const Sites& sites, const std::string& type) {
  return sites.unseeded.contains(type) &&
         std::ranges::any_of(sites.others, [](const auto& other) { return static_cast<bool>(other.second.cluster); });
}

std::string DescribeUnseededType(const std::string& name) {
  return fmt::format("bucket type {} may lack the other sites' data: wait with dynamoctl site status --wait", name);
}

}  // namespace

BackupCreation::BackupCreation(const BackupNode* node, BackupStoragePtr storage, BackupProgressPtr progress,
                               Purpose purpose)
    : node_(node),
      storage_(std::move(storage)),
      progress_(std::move(progress)),
      is_base_(purpose == Purpose::kBase),
      hints_(node) {}

Async<Status> BackupCreation::Run() {
  const ShardEnv& env = node_->shard->env;
  const std::string id = progress_->job.backup;
  // Objects of a new bucket type may have been acknowledged before this node knows the type.
  if (node_->shard->catch_up) static_cast<void>(co_await node_->shard->catch_up());
  DescribeCluster();
  const Status usable = co_await CheckFolder();
  if (!usable) co_return usable;
  const Result<std::string> parent = co_await ChooseParent();
  if (!parent) co_return Fail(parent.error());
  // The mark first: a deletion that does not see it has deleted the parent's manifest before it is read here.
  RunningMark mark(&env, storage_, id);
  const Status marked = co_await mark.Begin(*parent);
  if (!marked) co_return marked;
  co_await ReadParent(*parent);
  // Tables have no hints.
  const bool delivered = is_base_ || co_await hints_.AwaitDelivery(progress_);
  if (!delivered) AddWarning(progress_.get(), DescribeEarlierWrites(hints_.Absent(progress_->job)));
  Status done = co_await WriteAll(id, &mark);
  co_await mark.End();
  co_return done;
}

Async<Status> BackupCreation::WriteAll(std::string id, RunningMark* mark) {
  Result<ActiveTables> tables = co_await ReadActiveTables();
  if (Status written = co_await WriteContent(); !written) co_return written;
  co_await NoteWholeTables(std::move(tables));
  if (!mark->IsRespected()) {
    co_return Fail(Errc::kStorage,
                   "the storage was away for so long that a deletion may have removed parts of the backup");
  }
  for (const peer::BackupType& described : manifest_.types()) {
    const BucketType* const type = node_->shard->topology().FindType(described.name());
    if (type != nullptr && type->life_since != described.life_since())
      AddWarning(progress_.get(),
                 "bucket type " + described.name() + " was deleted and created again during the backup");
  }
  ReportGaps();
  manifest_.set_ended_us(node_->shard->env.clock->WallNow());
  if (is_base_ && !progress_->gaps.empty()) co_return Fail(Errc::kUnavailable, progress_->gaps.front());
  co_return co_await storage_->Put(ManifestOf(id), EncodeBackupBlock(manifest_));
}

Async<Status> BackupCreation::WriteContent() {
  const bool has_tables = std::ranges::count(types_, kTablesType) > 0 && HasTables(node_->shard->topology());
  if (!has_tables) co_return co_await WriteParts();
  TableCut reader(node_, progress_);
  const Status written = co_await reader.During(WriteParts());
  // Otherwise a gap names the partitions, and a restore leaves the tables unfinished.
  if (written && HasAllItems(manifest_)) {
    Result<peer::TableCut> cut = co_await reader.Finish();
    if (cut) {
      *manifest_.mutable_cut() = *std::move(cut);
    } else {
      AddWarning(progress_.get(),
                 "the tables are not of one instant, and may have parts of transactions: " + cut.error().message);
    }
    progress_->cut_us = manifest_.cut().time_us();
  }
  co_await reader.End();
  // The tables of a lost cluster come from the end of its log, which must not lack what its last backup has.
  if (!is_base_ && manifest_.has_cut())
    co_await AwaitTimeInLog(node_->shard, progress_->job.url, manifest_.cut().time_us());
  co_return written;
}

void BackupCreation::DescribeCluster() {
  const ShardContext& shard = *node_->shard;
  const Topology& topology = shard.topology();
  manifest_.set_id(progress_->job.backup);
  manifest_.set_cluster(ToBytes(topology.cluster.value));
  manifest_.set_release(shard.config->self.software_version);
  manifest_.set_partitions(topology.partitions);
  manifest_.set_ring_seed(topology.ring_seed);
  manifest_.set_began_us(shard.env.clock->WallNow());
  if (!is_base_) manifest_.set_bucket_properties(node_->bucket_properties());
  for (const auto& [name, type] : topology.types) {
    if (type.deleted() || (is_base_ && name != kTablesType)) continue;
    if (topology.sites.IsStale(name)) {
      AddWarning(progress_.get(), DescribeStaleType(name));
      continue;
    }
    if (AwaitsDataOfOtherSites(topology.sites, name)) AddWarning(progress_.get(), DescribeUnseededType(name));
    types_.push_back(name);
    peer::BackupType* described = manifest_.add_types();
    described->set_name(name);
    described->set_policy(static_cast<uint32_t>(type.policy));
    described->set_n_val(NAfter(PlacedBy(type)));
    described->set_n_wanted(std::max(described->n_val(), type.n_wanted));
    described->set_durability(static_cast<uint32_t>(type.durability));
    described->set_life_since(type.life_since);
    if (type.datatype) described->set_datatype(static_cast<uint32_t>(*type.datatype));
  }
}

Async<Status> BackupCreation::CheckFolder() {
  auto folder = co_await ReadBackupFile<peer::BackupFolder>(storage_, "folder");
  if (!folder && folder.error().code == Errc::kNotFound) {
    peer::BackupFolder ours;
    ours.set_cluster(manifest_.cluster());
    const Status written = co_await storage_->Put("folder", EncodeBackupBlock(ours));
    if (!written) co_return written;
    // Another cluster may have done the same.
    folder = co_await ReadBackupFile<peer::BackupFolder>(storage_, "folder");
  }
  if (!folder) co_return Fail(folder.error());
  if (folder->cluster() != manifest_.cluster() && !progress_->job.share) {
    co_return Fail(Errc::kWrongCluster, fmt::format("{} has backups of another cluster, perhaps unfinished or deleted "
                                                    "ones: use another folder, or allow clusters to share this one {}",
                                                    progress_->job.url, phrase::kShareOption));
  }
  co_return Status{};
}

Async<Result<std::string>> BackupCreation::ChooseParent() {
  const std::string& id = progress_->job.backup;
  const auto backups = co_await ReadBackups(storage_);
  if (!backups) co_return Fail(backups.error());
  std::string parent;
  for (const StoredBackup& backup : *backups) {
    if (backup.id == id) co_return Fail(Errc::kAlreadyExists, "there is a backup " + id + " already");
    if (!backup.manifest || progress_->job.full) continue;
    // In another ring the objects have other positions.
    const ManifestOutline& manifest = *backup.manifest;
    const bool same_ring = manifest.cluster == manifest_.cluster() && manifest.partitions == manifest_.partitions() &&
                           manifest.ring_seed == manifest_.ring_seed();
    if (same_ring) parent = backup.id;
  }
  const Result<Bytes> running = co_await storage_->Get(RunningOf(id));
  if (running) {
    co_return Fail(Errc::kAlreadyExists, "backup " + id + " is being made, or was interrupted: choose another id");
  }
  if (running.error().code != Errc::kNotFound) co_return Fail(running.error());
  co_return parent;
}

Async<> BackupCreation::ReadParent(std::string id) {
  if (id.empty()) co_return;
  auto parent = co_await ReadBackupFile<peer::BackupManifest>(storage_, ManifestOf(id));
  // It may have just been deleted. Then all objects are written.
  if (!parent) co_return;
  parent_ = std::move(*parent);
  manifest_.set_parent(id);
}

void BackupCreation::AddIndexesInParent(const Part& part, peer::BackupPart* request) const {
  // Release 0.2.0 writes one index for a part of any size, which may not fit into memory.
  const uint64_t objects_max = 4 * node_->shard->config->backup_index_objects;
  for (const peer::BackedUpPart& section : parent_.parts()) {
    if (section.partition() != part.partition || section.n_val() != part.n_val ||
        section.consistent_type() != part.consistent_type || section.index().empty() || section.objects() > objects_max)
      continue;
    request->parent().empty() ? request->set_parent(section.index()) : request->add_later_parents(section.index());
  }
}

Async<Result<BackupCreation::ActiveTables>> BackupCreation::ReadActiveTables() {
  ShardContext& shard = *node_->shard;
  if (!HasTables(shard.topology())) co_return ActiveTables();
  for (const TimePoint until = shard.Now() + kReadTablesFor;;) {
    Result<ActiveTables> active = co_await node_->tables->ActiveTables();
    if (active || progress_->cancelled || shard.Now() >= until) co_return active;
    co_await shard.env.Sleep(std::chrono::seconds(1));
  }
}

Async<> BackupCreation::NoteWholeTables(Result<ActiveTables> before) {
  peer::WholeTables& whole = *manifest_.mutable_whole_tables();
  const Result<ActiveTables> after = co_await ReadActiveTables();
  if (!after) co_return AddWarning(progress_.get(), "no table is known to be whole: " + after.error().message);
  for (const auto& [id, is_restored] : *after) {
    if (!is_restored || (before && before->contains(id))) whole.add_ids(id);
  }
}

// ---- Parts

std::vector<BackupCreation::Part> BackupCreation::PartsOf(PartitionId partition,
                                                          const std::vector<std::string>& types) const {
  const std::map<std::string, BucketType>& now = node_->shard->topology().types;
  std::map<std::pair<uint32_t, std::string>, Part> parts;
  for (const std::string& name : types) {
    const auto type = now.find(name);
    if (type == now.end()) continue;
    const uint32_t n_val = PlacedBy(type->second);
    const std::string alone = type->second.consistent() ? name : "";
    Part& part = parts.try_emplace({n_val, alone}, Part{partition, n_val, {}, {}, alone}).first->second;
    part.types.push_back(name);
  }
  std::vector<Part> all;
  for (auto& [kind, part] : parts) all.push_back(std::move(part));
  return all;
}

Async<Status> BackupCreation::WriteParts() {
  ShardContext& shard = *node_->shard;
  std::vector<Part> parts;
  for (PartitionId partition = 0; partition < manifest_.partitions(); ++partition) {
    for (Part& part : PartsOf(partition, types_)) parts.push_back(std::move(part));
  }
  progress_->parts = parts.size();
  progress_->error.clear();
  TimePoint give_up = shard.Now() + kRetryFor;
  while (!parts.empty()) {
    const uint64_t done_before = progress_->parts_done;
    co_await WriteEach(std::move(parts));
    const Status goes_on = CheckCancelled(*progress_);
    if (!goes_on) co_return goes_on;
    // Otherwise this node alone would write to a folder that nobody knows.
    if (!others_wrote_ && !other_folder_.empty()) co_return Fail(Errc::kStorage, other_folder_);
    parts = std::exchange(failed_, {});
    if (parts.empty()) break;
    if (progress_->parts_done > done_before) give_up = shard.Now() + kRetryFor;
    const bool may_pass = std::ranges::any_of(parts, [](const Part& part) { return MayPass(part.error); });
    const bool hopeless = progress_->parts_done == done_before && !may_pass;
    if (hopeless || shard.Now() >= give_up) break;
    progress_->error = parts.front().error.message;
    co_await shard.env.Sleep(kRetryAfter);
  }
  if (progress_->parts_done == 0) co_return Fail(parts.front().error);
  for (const Part& part : parts) gaps_["no owner has written it: " + part.error.message].insert(part.partition);
  co_return Status{};
}

Async<> BackupCreation::WriteEach(std::vector<Part> parts) {
  for (Part& part : parts) queue_.push_back(std::move(part));
  TaskGroup workers(node_->shard->env.scope);
  for (size_t i = std::min(queue_.size(), PartsAtOnce()); i > 0; --i) workers.Spawn(Work(this));
  co_await workers.WaitAll();
}

Async<> BackupCreation::Work(BackupCreation* self) {
  while (!self->queue_.empty() && !self->progress_->cancelled) {
    Part part = std::move(self->queue_.front());
    self->queue_.pop_front();
    co_await self->WritePart(std::move(part));
  }
}

// As many as all nodes write at once.
size_t BackupCreation::PartsAtOnce() const {
  const ClusterView& view = *node_->shard->view();
  size_t parts = 0;
  for (const auto& [id, info] : view.nodes) {
    if (view.IsUp(id)) parts += BackupSource::kPartsAtOnce * std::max<size_t>(info.shards, 1);
  }
  return std::clamp<size_t>(parts, 1, kPartsAtOnceMax);
}

// What one owner cannot read or compare, another may.
Async<> BackupCreation::WritePart(Part part) {
  ShardContext& shard = *node_->shard;
  std::optional<peer::BackedUpPart> best;
  bool best_is_outdated = false;
  std::set<NodeId> asked;
  while ((!best || !IsComplete(*best)) && !progress_->cancelled) {
    std::vector<Part> now = PartsOf(part.partition, part.types);
    if (now.size() != 1 || now.front().n_val != part.n_val) {
      // The N of a type has changed.
      progress_->parts += now.size() - 1;
      std::ranges::move(now, std::back_inserter(queue_));
      co_return;
    }
    const NodeId owner = NextOwner(part, asked);
    if (!owner) break;
    asked.insert(owner);
    const bool by_leader = !part.consistent_type.empty();
    const std::set<NodeId> lacking = by_leader ? std::set<NodeId>() : hints_.Owners();
    Result<peer::BackedUpPart> written = co_await Ask(owner, RequestFor(part));
    if (written) {
      // An owner that came back meanwhile may have been compared before it got its hints.
      const auto behind =
          static_cast<uint32_t>(std::ranges::count_if(shard.OwnersOf(part.partition, part.n_val), [&](NodeId one) {
            return lacking.contains(one) && shard.IsUp(one);
          }));
      written->set_compared(written->compared() - std::min(written->compared(), behind));
      if (behind > 0) co_await hints_.AreDelivered();
      others_wrote_ |= owner != shard.self;
      if (best && !IsBetter(*written, *best)) continue;
      // With N below 3 no comparison is needed, but only if the writer has not missed writes itself.
      best_is_outdated = lacking.contains(owner) && written->compared() == 0 && AreEnoughCompared(*written);
      best = std::move(*written);
      continue;
    }
    if (by_leader && written.error().code == Errc::kNotOwner) {
      if (part.error.message.empty()) part.error = {Errc::kUnavailable, "no owner leads the partition"};
      continue;
    }
    part.error = {written.error().code,
                  fmt::format("node {}: {}", MemberNameOf(*node_->shard, owner), written.error().message)};
    if (part.error.code == Errc::kNotFound) other_folder_ = part.error.message;
    shard.env.log.Warn("backup_tree_failed backup={} partition={} n={} error={}", manifest_.id(), part.partition,
                       part.n_val, Quoted(part.error.message));
    // It may have another topology.
    if (shard.catch_up) static_cast<void>(co_await shard.catch_up());
  }
  if (best_is_outdated)
    gaps_["acknowledged writes may be missing, because their owner has not got its hints"].insert(part.partition);
  if (best) co_return OnWritten(std::move(*best));
  if (asked.empty()) part.error = {Errc::kUnavailable, "all are down"};
  failed_.push_back(std::move(part));
}

NodeId BackupCreation::NextOwner(const Part& part, const std::set<NodeId>& asked) {
  ShardContext& shard = *node_->shard;
  const std::set<NodeId> lacking = hints_.Owners();
  const auto rank = [&](NodeId owner) {
    return std::tuple(lacking.contains(owner), shard.HasFullDisk(owner), writing_[owner]);
  };
  NodeId next;
  for (const NodeId owner : shard.OwnersOf(part.partition, part.n_val)) {
    if (asked.contains(owner) || !shard.IsUp(owner)) continue;
    if (!part.consistent_type.empty()) return owner;
    if (!next || rank(owner) < rank(next)) next = owner;
  }
  return next;
}

peer::BackupPart BackupCreation::RequestFor(const Part& part) const {
  peer::BackupPart request;
  ToProto(*node_->shard, {part.partition, part.n_val}, request.mutable_range());
  request.set_url(progress_->job.url);
  request.set_backup(manifest_.id());
  request.set_in_parts(true);
  request.set_id(node_->shard->env.random->Secret());
  AddIndexesInParent(part, &request);
  for (const std::string& type : part.types) request.add_types(type);
  return request;
}

Async<Result<peer::BackedUpPart>> BackupCreation::Ask(NodeId owner, peer::BackupPart request) {
  ShardContext& shard = *node_->shard;
  ++writing_[owner];
  peer::BackupPartCheck check;
  *check.mutable_range() = request.range();
  check.set_id(request.id());
  const TimePoint deadline = shard.Now() + kPartTimeout;
  auto call = owner == shard.self ? WriteHere(node_, std::move(request), deadline)
                                  : node_->peers->Call<peer::BackedUpPart>(owner, std::move(request), deadline);
  const Awaited<Result<peer::BackedUpPart>> answer(shard.env.scope);
  shard.env.scope->Spawn(PassResult(std::move(call), answer));

  // The connection stays if the owner hangs, and may stay if the request or its answer is lost.
  int failed_checks = 0;
  TimePoint check_at = shard.Now() + kCheckOwnerEvery;
  while (!co_await answer.WaitUntil(shard.env.clock, shard.Now() + std::chrono::seconds(1))) {
    if (progress_->cancelled) co_return Fail(Errc::kUnavailable, "cancelled");
    if (failed_checks == kFailedChecksMax)
      co_return Fail(Errc::kUnavailable, shard.IsUp(owner) ? "the request or its answer was lost" : "it is down");
    if (shard.Now() < check_at) continue;
    check_at = shard.Now() + kCheckOwnerEvery;
    const bool is_at_work = co_await IsAtWork(owner, check);
    failed_checks = is_at_work ? 0 : failed_checks + 1;
  }

  Result<peer::BackedUpPart> written = answer.Take();
  // An owner that has failed is asked less, since it may fail again, and only after long.
  if (written || written.error().code == Errc::kNotOwner) --writing_[owner];
  co_return written;
}

Async<bool> BackupCreation::IsAtWork(NodeId owner, peer::BackupPartCheck check) {
  ShardContext& shard = *node_->shard;
  if (owner == shard.self) co_return true;
  if (!shard.Supports(owner, kRelease040Version)) co_return shard.IsUp(owner);
  const auto confirmed = co_await node_->peers->Call<peer::Done>(owner, std::move(check), shard.Now() + kCheckTimeout);
  co_return confirmed.has_value();
}

Async<Result<peer::BackedUpPart>> BackupCreation::WriteHere(const BackupNode* node, peer::BackupPart request,
                                                            TimePoint deadline) {
  ShardContext& shard = *node->shard;
  const ShardIndex index = shard.ShardOf(request.range().partition());
  BackupSource* source = node->sources[index];
  ShardWork<Result<peer::BackedUpPart>> work = [source, request = std::move(request)] {
    return source->Write(request);
  };
  co_return co_await CallShard<Result<peer::BackedUpPart>>(shard.env, source->env(), index, deadline, std::move(work));
}

void BackupCreation::OnWritten(peer::BackedUpPart part) {
  ++progress_->parts_done;
  progress_->error.clear();

  if (!AreEnoughCompared(part)) {
    gaps_[fmt::format("acknowledged writes may be missing, because only {} of {} owners could be compared",
                      part.compared() + 1, part.owners())]
        .insert(part.partition());
  }
  if (part.unreadable() > 0) gaps_["some objects are damaged on all owners that are up"].insert(part.partition());
  std::vector<peer::BackedUpPart> sections(1);
  for (peer::BackedUpPart& later : *part.mutable_later_parts()) {
    later.set_partition(part.partition());
    later.set_n_val(part.n_val());
    later.set_compared(part.compared());
    later.set_owners(part.owners());
    later.set_consistent_type(part.consistent_type());
    sections.push_back(std::move(later));
  }
  part.clear_later_parts();
  sections.front() = std::move(part);
  for (peer::BackedUpPart& section : sections) {
    progress_->objects += section.objects();
    progress_->bytes += section.bytes();
    progress_->bytes_written += section.bytes_written();
    *manifest_.add_parts() = std::move(section);
  }
}

void BackupCreation::ReportGaps() {
  for (const auto& [what, partitions] : gaps_) AddWarning(progress_.get(), Describe(partitions) + ": " + what);
  for (const std::string& gap : progress_->gaps) manifest_.add_gaps(gap);
}

}  // namespace dynamo

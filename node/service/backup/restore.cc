#include "node/service/backup/restore.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "common/base/text.h"
#include "node/env/async/task_group.h"
#include "node/service/backup/earlier_hints.h"
#include "node/service/backup/restored_tables.h"
#include "node/service/backup/running_mark.h"
#include "node/service/backup/stored_backups.h"
#include "node/service/quorum/bucket_table.h"
#include "node/service/records/key_properties.h"

namespace dynamo {
namespace {

constexpr Duration kHoldTimeout = std::chrono::seconds(15);
constexpr Duration kHoldAgain = std::chrono::minutes(1);
constexpr Duration kLookForCancelling = std::chrono::seconds(1);
constexpr Duration kPieceTimeout = std::chrono::minutes(3);
constexpr Duration kTryPartFor = std::chrono::minutes(10);   // Since its last progress.
constexpr Duration kReportAfter = std::chrono::seconds(10);  // Without progress of any.
constexpr Duration kTryPartAgain = std::chrono::seconds(1);
constexpr size_t kPartsPerMember = 2;

BucketType TypeOf(const peer::BackupType& backed_up) {
  BucketType type;
  type.policy = static_cast<ConflictPolicy>(backed_up.policy());
  type.n_val = backed_up.n_val();
  type.durability = static_cast<BucketType::Durability>(backed_up.durability());
  if (backed_up.datatype() != 0) type.datatype = static_cast<CrdtType>(backed_up.datatype());
  const uint32_t n_wanted = backed_up.n_wanted() != 0 ? backed_up.n_wanted() : ImpliedWantedN(backed_up.name(), type);
  type.n_val = std::max(type.n_val, n_wanted);
  return type;
}

std::string Describe(const BucketType& type) {
  if (type.datatype) return fmt::format("the data type {}", CrdtTypeName(*type.datatype));
  if (type.consistent()) return "consistent keys";
  return type.policy == ConflictPolicy::kSiblings ? "siblings" : "last-writer-wins";
}

// A later release may have others.
bool IsKnown(const peer::BackupType& type) {
  const bool policy = type.policy() >= static_cast<uint32_t>(ConflictPolicy::kSiblings) &&
                      type.policy() <= static_cast<uint32_t>(ConflictPolicy::kConsistent);
  return policy && type.datatype() <= static_cast<uint32_t>(CrdtType::kGrowOnlySet);
}

// A day of the log has many files, so these lack what CompletePart adds. Those of tables have an empty run.
std::vector<peer::RestorePart> PartsOf(const BackupJob& job, const peer::BackupManifest& manifest,
                                       const peer::RestoreRun& run) {
  // The positions in an index are those of the backup's ring.
  const Hash128 position = PositionOf({job.type, job.bucket, job.key}, manifest.ring_seed());
  std::vector<peer::RestorePart> parts;
  for (const peer::BackedUpPart& part : manifest.parts()) {
    const bool has_key = job.key.empty() || part.partition() == PartitionOf(position, manifest.partitions());
    const bool has_tables = part.consistent_type() == kTablesType;
    const bool is_wanted = run.tables().empty() ? !has_tables : has_tables || job.type.empty();
    if (part.index().empty() || !has_key || !is_wanted) continue;
    peer::RestorePart& wanted = parts.emplace_back();
    if (has_tables) wanted.mutable_run();
    wanted.set_index(part.index());
    wanted.set_position(position.high);
  }
  return parts;
}

// As PartsOf. The newest are taken first, so that most older changes of an item write nothing.
std::vector<peer::RestorePart> ChangesOf(const peer::TableCut& cut, const peer::RestoreRun& run) {
  std::set<uint64_t> tables;
  for (const peer::RestoredTable& restored : run.tables()) tables.insert(table::IdOf(restored.bucket()));
  std::vector<peer::RestorePart> parts;
  for (const peer::ChangesFile& file : cut.files()) {
    if (file.lowest() > cut.stamp() ||
        std::ranges::none_of(file.tables(), [&tables](uint64_t id) { return tables.contains(id); }))
      continue;
    peer::RestorePart& wanted = parts.emplace_back();
    wanted.mutable_run();
    wanted.set_index(file.name());
    *wanted.mutable_changes() = file;
    wanted.mutable_changes()->clear_tables();
    wanted.mutable_changes()->set_highest(std::min(file.highest(), cut.stamp()));
  }
  return parts;
}

// Adds what all parts have in common.
void CompletePart(const BackupJob& job, const peer::RestoreRun& run, peer::RestorePart* part) {
  const bool has_tables = part->has_run();
  *part->mutable_run() = run;
  if (!has_tables) part->mutable_run()->clear_tables();
  part->set_url(FolderUrlOf(job));
  part->set_type(job.type);
  part->set_bucket(job.bucket);
  part->set_key(job.key);
}

peer::RestoreResult RestoreResultOf(const BackupProgress& progress) {
  peer::RestoreResult result;
  peer::RestoreCounts& counts = *result.mutable_counts();
  counts.set_restored(progress.objects);
  counts.set_bytes(progress.bytes);
  counts.set_kept(progress.kept);
  counts.set_expired(progress.expired);
  counts.set_younger(progress.younger);
  result.set_parts(progress.parts);
  for (const std::string& gap : progress.gaps) result.add_gaps(gap);
  return result;
}

void AddRestored(const peer::RestoreCounts& counts, BackupProgress* progress) {
  progress->objects += counts.restored();
  progress->bytes += counts.bytes();
  progress->kept += counts.kept();
  progress->expired += counts.expired();
  progress->younger += counts.younger();
}

void TakeRestoreResult(const peer::RestoreResult& result, BackupProgress* progress) {
  AddRestored(result.counts(), progress);
  progress->parts = progress->parts_done = result.parts();
  for (const std::string& gap : result.gaps()) AddWarning(progress, gap);
}

void LeaveOutDeletedTypes(const Topology& topology, const peer::BackupManifest& manifest, BackupProgress* progress,
                          peer::RestoreRun* run) {
  if (!progress->job.type.empty() || manifest.cluster() != ToBytes(topology.cluster.value)) return;
  for (const peer::BackupType& backed_up : manifest.types()) {
    const auto type = topology.types.find(backed_up.name());
    if (type == topology.types.end() || (!type->second.deleted() && type->second.life_since == backed_up.life_since()))
      continue;
    progress->job.deleted_types.insert(type->first);
    run->add_deleted_types(type->first);
    AddWarning(
        progress,
        fmt::format("not restored: bucket type {0} was deleted after the backup; --type {0} restores it", type->first));
  }
}

// A restore supersedes what the owners that are up have. A write that reaches them only later would undo it.
Async<> AwaitEarlierWrites(const BackupNode* node, BackupProgressPtr progress) {
  EarlierHints hints(node);
  const bool delivered = co_await hints.AwaitDelivery(progress);
  progress->error.clear();
  if (delivered) co_return;
  const std::set<std::string> names = hints.Absent(progress->job);
  AddWarning(
      progress.get(),
      fmt::format("writes and deletes from before the restore may still take effect, because members were down or "
                  "had not received their hints ({}): repeat the restore when all members serve and have space",
                  names.empty() ? "some did not answer" : fmt::format("{}", fmt::join(names, ", "))));
}

}  // namespace

// The parts that are left, and what all have in common.
struct Restore::Parts {
  std::vector<peer::RestorePart> left;  // The next one is last.
  BackupProgressPtr progress;
  peer::RestoreRun run;
  TimePoint advanced;        // When a member has last restored objects.
  size_t next_member = 0;    // The next part begins there.
  bool lacks_items = false;  // Of tables.
};

Async<Status> Restore::Run(const BackupNode* node, BackupProgressPtr progress) {
  const BackupJob& job = progress->job;
  if (!shard_->has_topology() || !shard_->serving) co_return Fail(shard_->WhyNotServing());
  const std::string& id = progress->operation_id;
  const uint64_t run_id = std::max<uint64_t>(id.empty() ? shard_->env.random->Secret() : HashOf(id).low, 1);
  sites_.Choose({});
  Held earlier;
  if (job.resume_only) earlier = co_await Recall(run_id);
  if (earlier.result) {
    TakeRestoreResult(*earlier.result, progress.get());
    co_return Status{};
  }
  if (job.resume_only && !earlier.begun) {
    co_return Fail(Errc::kConflict,
                   "the restore was interrupted, and no member remembers when it began. It may have restored all, a "
                   "part or nothing. It is not repeated, since that would take back what clients have changed since");
  }
  if (!job.reads_log()) co_return co_await RunFrom(node, progress, run_id, std::nullopt);
  const Result<PlaceInLog> place = co_await FindInLog(shard_, job);
  if (!place) co_return Fail(place.error());
  progress->job.backup = place->base.id();
  co_return co_await WhileReading(shard_, place->storage, progress, RunFrom(node, progress, run_id, *place));
}

Async<Status> Restore::RunFrom(const BackupNode* node, BackupProgressPtr progress, uint64_t run_id,
                               std::optional<PlaceInLog> place) {
  const BackupJob& job = progress->job;
  const std::string& id = progress->operation_id;
  peer::RestoreRun run;
  run.set_id(run_id);
  const Result<peer::BackupManifest> manifest = co_await ReadManifest(job, std::move(place));
  if (!manifest) co_return Fail(manifest.error());
  if (job.Covers(kTablesType)) progress->cut_us = manifest->cut().time_us();
  LeaveOutDeletedTypes(shard_->topology(), *manifest, progress.get(), &run);
  Result<std::vector<CreateBucketType>> missing = MissingTypes(job, *manifest);
  if (!missing) co_return Fail(std::move(missing.error()));
  for (const std::string& gap : manifest->gaps()) AddWarning(progress.get(), "when the backup was made: " + gap);
  if (!job.dry_run) {
    std::set<std::string> new_types;
    for (const CreateBucketType& type : *missing) new_types.insert(type.name);
    const Status created = co_await CreateTypes(std::move(*missing), progress->operation_id);
    if (!created) co_return created;
    co_await RestoreProperties(job, manifest->bucket_properties(), std::move(new_types), progress);
  }

  StreamsToRenew streams;
  const Status created = co_await CreateRestoredTables(shard_, server_->tables(), &*manifest, progress, &run, &streams);
  if (!created) co_return created;
  run.set_replace(job.replace);
  run.set_same_cluster(manifest->cluster() == ToBytes(shard_->topology().cluster.value));
  run.set_dry_run(job.dry_run);
  if (Status begun = co_await BeginAtAllSites(&*manifest, progress, &run); !begun) co_return begun;
  LeaseRequest request{run.id(), LeaseRequest::Acquire(), run.stamp(), run.wall_us()};
  const auto over = std::make_shared<bool>(false);
  shard_->env.scope->Spawn(KeepHolding(this, request, progress, over));

  const auto parts = std::make_shared<Parts>(PartsOf(job, *manifest, run), progress, run, shard_->Now());
  std::ranges::move(ChangesOf(manifest->cut(), run), std::back_inserter(parts->left));
  progress->parts = parts->left.size();
  shard_->env.log.Info("restore_begins backup={} operation={} trees={} replace={} dry_run={}", job.backup, id,
                       progress->parts, job.replace, job.dry_run);
  // Tables have no hints.
  if (!job.dry_run && !job.reads_log()) co_await AwaitEarlierWrites(node, progress);
  parts->advanced = shard_->Now();
  TaskGroup workers(shard_->env.scope);
  const size_t most = kPartsPerMember * MembersUp().size();
  for (size_t i = std::min(most, parts->left.size()); i > 0; --i) workers.Spawn(RestoreParts(this, parts));
  co_await workers.WaitAll();

  if (!job.dry_run && !progress->cancelled)
    co_await ActivateRestoredTables(shard_, server_->tables(), progress, &run, std::move(streams),
                                    !parts->lacks_items && HasAllItems(*manifest));
  *over = true;
  LeaseRequest::Release release;
  if (CheckCancelled(*progress)) release.result = RestoreResultOf(*progress);
  request.kind = std::move(release);
  static_cast<void>(co_await HoldAll(request));
  shard_->env.log.Info("restore_ended backup={} operation={} restored={} kept={} younger={} gaps={}", job.backup, id,
                       progress->objects, progress->kept, progress->younger, progress->gaps.size());
  co_return CheckCancelled(*progress);
}

// ---- What the backup needs

Async<Result<peer::BackupManifest>> Restore::ReadManifest(BackupJob job, std::optional<PlaceInLog> place) {
  const Result<BackupStoragePtr> storage = shard_->env.backups->Open(FolderUrlOf(job));
  if (!storage) co_return Fail(storage.error());
  Result<peer::BackupManifest> read = co_await ReadBackupFile<peer::BackupManifest>(*storage, ManifestOf(job.backup));
  if (!read && read.error().code == Errc::kNotFound) {
    co_return Fail(Errc::kNotFound, fmt::format("there is no backup {}", job.backup));
  }
  if (!read) co_return read;
  const peer::BackupManifest& manifest = *read;
  if (manifest.partitions() == 0) {
    co_return Fail(Errc::kCorrupt, fmt::format("the manifest of backup {} has no partitions", job.backup));
  }
  const auto& types = manifest.types();
  const bool has_type = std::ranges::any_of(types, [&](const auto& type) { return job.Covers(type.name()); });
  if (!job.type.empty() && !has_type) {
    co_return Fail(Errc::kNotFound, fmt::format("backup {} has no bucket type {}", job.backup, job.type));
  }
  if (!place) co_return read;
  if (Status extended = co_await ExtendCut(shard_, *place, &*read); !extended)
    co_return Fail(std::move(extended.error()));
  co_return read;
}

Result<std::vector<CreateBucketType>> Restore::MissingTypes(const BackupJob& job,
                                                            const peer::BackupManifest& manifest) const {
  std::vector<CreateBucketType> missing;
  for (const peer::BackupType& backed_up : manifest.types()) {
    if (!job.Covers(backed_up.name())) continue;
    if (!IsKnown(backed_up)) {
      return Fail(Errc::kUnsupported, fmt::format("this release does not know the data type of bucket type {}: use the "
                                                  "release that made the backup, or a later one",
                                                  backed_up.name()));
    }
    BucketType type = TypeOf(backed_up);
    const BucketType* existing = shard_->topology().FindType(backed_up.name());
    if (existing == nullptr) {
      type.n_val = std::min(type.n_val, shard_->topology().partitions);
      missing.push_back({backed_up.name(), type});
    } else if (existing->policy != type.policy || existing->datatype != type.datatype) {
      return Fail(Errc::kConflict,
                  fmt::format("bucket type {} is for {} in the backup, but for {} in this cluster: nothing was "
                              "restored; restore the other types one by one",
                              backed_up.name(), Describe(type), Describe(*existing)));
    }
  }
  return missing;
}

Async<Status> Restore::CreateTypes(std::vector<CreateBucketType> missing, std::string operation_id) {
  for (CreateBucketType& create : missing) {
    TopologyChange change;
    change.operation_id = fmt::format("restore-{:016x}-{}", HashOf(operation_id).low, create.name);
    change.what = std::move(create);
    const Result<uint64_t> created = co_await admin_->Change(std::move(change));
    if (!created) co_return Fail(created.error());
  }
  co_return Status{};
}

Async<> Restore::RestoreProperties(BackupJob job, Bytes encoded, std::set<std::string> new_types,
                                   BackupProgressPtr progress) {
  if (encoded.empty()) co_return;
  std::shared_ptr<const BucketMap> backed_up;
  BucketTable table(std::numeric_limits<size_t>::max() / 2);
  table.OnChange([&backed_up](std::shared_ptr<const BucketMap> map) { backed_up = std::move(map); });
  const Status merged = table.Merge(encoded, shard_->env.clock->WallNow());
  if (!merged) AddWarning(progress.get(), "properties of buckets: " + merged.error().message);
  if (backed_up == nullptr) co_return;
  const BucketMap existing = server_->buckets();
  for (const auto& [name, entry] : *backed_up) {
    const auto& [type, bucket] = name;
    const bool wanted = job.Covers(type) && CheckOpenToClients(*shard_, {type, bucket, {}}) &&
                        (job.bucket.empty() || bucket.empty() || bucket == job.bucket);
    // Other keys of a type that was there go by these properties, too.
    const bool restores_all = job.key.empty() && (job.bucket.empty() || !bucket.empty());
    if (!restores_all && !new_types.contains(type)) continue;
    // Those that were reset in this cluster stay so, unless the deletion of their type has reset them.
    const auto own = existing.find(name);
    const bool is_chosen_here = own != existing.end() && (!IsEmpty(own->second.set) || !new_types.contains(type));
    if (!wanted || is_chosen_here || IsEmpty(entry.set)) continue;
    const Status set = bucket.empty() ? co_await requests_->SetTypeProperties(type, entry.set)
                                      : co_await requests_->SetProperties(type, bucket, entry.set);
    if (set) continue;
    AddWarning(progress.get(),
               fmt::format("properties of {}/{}: {}", type, GivenBucketName(type, bucket), set.error().message));
  }
}

// ---- Nothing is reaped meanwhile

std::vector<NodeId> Restore::MembersUp() const {
  std::vector<NodeId> up = shard_->topology().MemberIds();
  std::erase_if(up, [this](NodeId member) { return !shard_->IsUp(member); });
  if (up.empty()) up.push_back(shard_->self);
  return up;
}

Async<Restore::Held> Restore::HoldAll(LeaseRequest request) {
  const peer::RestoreLease hold = EncodeLeaseRequest(request);
  std::vector<Async<Result<peer::RestoreHeld>>> calls;
  for (const NodeId member : shard_->topology().MemberIds()) {
    const TimePoint deadline = shard_->IsUp(member) ? shard_->Now() + kHoldTimeout : shard_->ReplicaDeadline();
    calls.push_back(member == shard_->self ? server_->Hold(hold)
                                           : shard_->peers.Call<peer::RestoreHeld>(member, hold, deadline));
  }
  Held held;
  held.wall_us = shard_->env.clock->WallNow();
  auto answers = co_await AwaitAll(shard_->env.scope, std::move(calls));
  const auto of_sites = co_await sites_.Hold(request);
  answers.insert(answers.end(), of_sites.begin(), of_sites.end());
  for (const Result<peer::RestoreHeld>& answer : answers) {
    if (!answer) {
      held.all = false;
      continue;
    }
    if (answer->has_result()) held.result = answer->result();
    if (answer->begun() != held.begun) {
      // Members that have restarted since do not know it.
      if (answer->begun()) held.stamp = answer->stamp();
      held.begun = true;
    } else {
      held.stamp = std::max(held.stamp, answer->stamp());
    }
    held.wall_us = std::min<WallMicros>(held.wall_us, answer->wall_us());
    held.clocks_known |= answer->of_all();
    held.renewed = std::max(held.renewed, answer->renewed());
  }
  co_return held;
}

Async<Restore::Held> Restore::Recall(uint64_t run) {
  const LeaseRequest query{run, LeaseRequest::Query()}, release{run, LeaseRequest::Release()};
  Held held = co_await HoldAll(query);
  // A member that has not answered keeps its memory for a later attempt.
  if (held.result || (!held.begun && held.all)) static_cast<void>(co_await HoldAll(release));
  co_return held;
}

Async<> Restore::Begin(peer::RestoreRun* run) {
  const auto apart = static_cast<uint64_t>(shard_->config->membership.clock_ahead_max.count());
  const LeaseRequest query{run->id(), LeaseRequest::Query()};
  const Held before = co_await HoldAll(query);
  // All writes so far have timestamps up to this one, except those of clocks that are far ahead.
  const uint64_t latest = std::clamp<uint64_t>(before.stamp, before.wall_us, before.wall_us + apart);
  const uint64_t stamp = before.begun ? before.stamp : latest;
  const LeaseRequest acquire{run->id(), LeaseRequest::Acquire(), stamp, before.begun ? before.wall_us : 0};
  const Held held = co_await HoldAll(acquire);
  // The clocks of members that do not answer may be behind by as much as clocks may differ.
  const bool clocks_known = held.clocks_known || (before.all && held.all);
  const uint64_t behind = clocks_known ? 0 : apart;
  run->set_stamp(stamp - std::min(stamp, behind));
  run->set_wall_us(held.wall_us - std::min<uint64_t>(held.wall_us, behind));
  run->set_renewed(held.renewed);
  if (!before.all || !held.all) co_return;
  // A later attempt then needs only one member for the same times.
  const LeaseRequest confirm{run->id(), LeaseRequest::Confirm{held.renewed}, stamp, held.wall_us};
  static_cast<void>(co_await HoldAll(confirm));
}

Async<Status> Restore::BeginAtAllSites(const peer::BackupManifest* manifest, BackupProgressPtr progress,
                                       peer::RestoreRun* run) {
  std::set<std::string> types;
  for (const peer::BackupType& type : manifest->types()) {
    if (progress->job.Covers(type.name()) && !progress->job.dry_run) types.insert(type.name());
  }
  const LeaseRequest query{run->id(), LeaseRequest::Query()}, release{run->id(), LeaseRequest::Release()};
  if (!shard_->sites().name.empty()) static_cast<void>(co_await HoldAll(query));
  sites_.Choose(std::move(types));
  Status admitted = co_await sites_.Admit(run->id(), ClusterId{ByteReader(manifest->cluster()).Hash()});
  if (!admitted) {
    static_cast<void>(co_await HoldAll(release));
    co_return admitted;
  }
  co_await Begin(run);
  Status received = co_await sites_.AwaitTheirWrites(&progress->cancelled);
  if (!received) static_cast<void>(co_await HoldAll(release));
  co_return received;
}

Async<> Restore::KeepHolding(Restore* restore, LeaseRequest request, BackupProgressPtr progress,
                             std::shared_ptr<const bool> over) {
  const ShardContext& shard = *restore->shard_;
  for (TimePoint next = shard.Now() + kHoldAgain;;) {
    co_await shard.env.Sleep(kLookForCancelling);
    if (*over) co_return;
    if (shard.Now() < next && request.Is<LeaseRequest::Cancel>() == progress->cancelled) continue;
    if (progress->cancelled) {
      request.kind = LeaseRequest::Cancel();
    } else {
      request.kind = LeaseRequest::Acquire();
    }
    static_cast<void>(co_await restore->HoldAll(request));
    next = shard.Now() + kHoldAgain;
  }
}

// ---- Parts

Async<> Restore::RestoreParts(Restore* restore, std::shared_ptr<Parts> parts) {
  while (!parts->left.empty() && !parts->progress->cancelled) {
    peer::RestorePart part = std::move(parts->left.back());
    parts->left.pop_back();
    CompletePart(parts->progress->job, parts->run, &part);
    co_await restore->RestoreOnePart(std::move(part), parts);
  }
}

Async<> Restore::RestoreOnePart(peer::RestorePart part, std::shared_ptr<Parts> parts) {
  BackupProgress& progress = *parts->progress;
  size_t member = parts->next_member++;
  TimePoint until = shard_->Now() + kTryPartFor;
  std::string failure;
  uint64_t failed = 0;
  bool here = false;
  while (!progress.cancelled) {
    const std::vector<NodeId> members = MembersUp();
    const NodeId node = here ? shard_->self : members[member % members.size()];
    const auto counts = node == shard_->self ? co_await server_->Restore(part)
                                             : co_await shard_->peers.Call<peer::RestoreCounts>(
                                                   node, part, shard_->Now() + kPieceTimeout);
    if (counts) {
      parts->advanced = shard_->Now();
      progress.error.clear();
      AddRestored(*counts, &progress);
      failed += counts->failed();
      if (failure.empty()) failure = counts->failure();
      if (counts->next_block() == 0) {
        ++progress.parts_done;
        break;
      }
      part.set_first_block(counts->next_block());
      until = shard_->Now() + kTryPartFor;
      continue;
    }
    const Errc code = counts.error().code;
    // A member may lack the folder that the nodes share. This one has read the manifest there.
    if (code == Errc::kNotFound && node != shard_->self) {
      here = true;
      continue;
    }
    const TimePoint give_up = std::min(until, parts->advanced + kTryPartFor);
    if (code == Errc::kNotFound || code == Errc::kCorrupt || shard_->Now() >= give_up) {
      AddWarning(&progress, fmt::format("not restored: objects of {}: {}", part.index(), counts.error().message));
      parts->lacks_items |= !part.run().tables().empty();
      ++progress.parts_done;
      break;
    }
    if (shard_->Now() >= parts->advanced + kReportAfter && progress.error.empty()) {
      progress.error = counts.error().message;
      shard_->env.log.Warn("restore_waits operation={} error={}", progress.operation_id, Quoted(progress.error));
    }
    ++member;
    co_await shard_->env.Sleep(kTryPartAgain);
  }
  if (failed > 0) {
    parts->lacks_items |= !part.run().tables().empty();
    AddWarning(&progress, fmt::format("not restored: {} objects of {}: {}", failed, part.index(), failure));
  }
}

}  // namespace dynamo

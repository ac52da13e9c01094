#include "node/service/global/partition_replica.h"

#include <fmt/format.h>

#include "node/core/table/replication.h"

namespace dynamo::table {
namespace {

// So much less often are the delete markers read while one has a time in the future.
constexpr int kPeriodsForEarlyDeleteMarkers = 10;

Status BecomeStale(Definition* definition) {
  SetPhase(definition->replication->self, ReplicaPhase::kStale, &*definition->replication);
  return {};
}

}  // namespace

PartitionReplica::PartitionReplica(GlobalContext* context, const Table& table, PartitionId partition)
    : context_(context),
      outbox_{table.schema().replica->id, partition},
      job_(context->calls, &context->failures, partition, [this] { return Turn(); }) {
  outbox_.on_record = std::bind_front(&PartitionReplica::OnRecord, this);
}

void PartitionReplica::OnNews(const ProcedureContext::ReplicaNews& news) {
  if (news.outbox_end > outbox_.end) {
    for (auto& [id, sender] : senders_) sender.OnAppended();
  }
  outbox_.end = std::max(outbox_.end, news.outbox_end);
  ++outbox_.appends;
  if (const auto sender = senders_.find(news.restarted); sender != senders_.end()) sender->second.Probe();
  if (!news.is_stale) return;
  // The step may not be decided: a deposed leader does not know the history points of its successor.
  adopted_ = 0;
  job_.Wake();
}

void PartitionReplica::OnRecord(const ReplicaRecord& record) {
  proved_ = record.ProvedByAll();
  last_delete_marker_ = record.last_delete_marker;
  is_stale_ |= record.stale;
  if (is_stale_) job_.Wake();
}

bool PartitionReplica::HasToAdopt(const Table& table) const {
  return outbox_.term != context_->calls->TermLed(outbox_.partition) || adopted_ < table.schema().replica->revision;
}

void PartitionReplica::Review() {
  const TablePtr table = context_->Find(outbox_.self);
  const bool works = table != nullptr && table->schema().replica->phase != ReplicaPhase::kStale;
  if (!works || outbox_.term != context_->calls->TermLed(outbox_.partition)) outbox_.term.reset();
  if (table != nullptr && (HasToAdopt(*table) || context_->shard->Now() >= purge_at_)) job_.Wake();
  for (auto& [id, sender] : senders_) sender.Review();
  std::erase_if(senders_, [&](const auto& sender) {
    return sender.second.idle() && (!works || table->definition.replication->shared.Find(sender.first) == nullptr);
  });
}

bool PartitionReplica::idle() const {
  return !job_.running() && std::ranges::all_of(senders_, [](const auto& sender) { return sender.second.idle(); });
}

const BatchSender* PartitionReplica::SenderTo(ReplicaId other) const {
  const auto found = senders_.find(other);
  const bool has_begun = outbox_.term && outbox_.term == context_->calls->TermLed(outbox_.partition);
  return has_begun && found != senders_.end() ? &found->second : nullptr;
}

Async<Result<Duration>> PartitionReplica::Turn() {
  const TablePtr table = context_->Find(outbox_.self);
  if (table == nullptr) co_return Job::kUntilWoken;
  const ReplicaTerms& terms = *table->schema().replica;
  Result<Duration> pause = Job::kUntilWoken;
  if (terms.phase == ReplicaPhase::kStale) {
    // That raises the fence, so that no node goes on reading.
    if (adopted_ < terms.revision) pause = co_await AdoptTerms(table);
  } else if (is_stale_) {
    outbox_.term.reset();
    pause = (co_await context_->ChangeDefinition(table, BecomeStale, kNoDeadline)).map([](const Definition&) {
      return 4 * LeaderJob::kSoon;
    });
  } else if (HasToAdopt(*table)) {
    pause = co_await AdoptTerms(table);
  } else if (context_->shard->Now() >= purge_at_) {
    pause = (co_await PurgeOldDeleteMarkers(table)).map([] { return Job::kUntilWoken; });
  }
  if (pause) co_return pause;
  if (pause.error().code == Errc::kNotFound) {
    context_->RefreshSoon();
    co_return 4 * LeaderJob::kSoon;
  }
  pause.error().message = fmt::format("table {}: {}", table->definition.name, pause.error().message);
  co_return pause;
}

Async<Result<Duration>> PartitionReplica::AdoptTerms(TablePtr table) {
  const std::optional<Ballot> term = context_->calls->TermLed(outbox_.partition);
  consistent::Call call = CallOn({}, Adopt{outbox_.self});
  call.group.partition = outbox_.partition;
  const auto record = (co_await context_->catalog->RunFenced(table, &call)).and_then(Decode<Adopt::Reply>);
  if (!record) co_return Fail(record.error());
  if (!*record) co_return 4 * LeaderJob::kSoon;
  OnRecord(**record);
  if ((*record)->stale) {
    adopted_ = (*record)->revision;
    co_return Job::kUntilWoken;
  }
  outbox_.end = std::max(outbox_.end, (*record)->end);
  ++outbox_.appends;
  const bool is_new_term = outbox_.term != term;
  outbox_.term = term;
  if (StartSenders(*table, **record, is_new_term)) {
    adopted_ = (*record)->revision;
    co_return Job::kUntilWoken;
  }
  adopted_ = 0;
  context_->RefreshSoon();
  co_return 4 * LeaderJob::kSoon;
}

bool PartitionReplica::StartSenders(const Table& table, const ReplicaRecord& record, bool is_new_term) {
  for (auto& [id, sender] : senders_) {
    if (record.Find(id) == nullptr) sender.Retire();
  }
  bool has_all = true;
  for (const ReplicaRecord::Other& other : record.others) {
    const ListedReplica* const listed = table.definition.replication->shared.Find(other.id);
    has_all &= listed != nullptr;
    if (listed == nullptr) continue;
    const auto [sender, is_new] = senders_.try_emplace(other.id, context_, &outbox_, *listed);
    if (is_new || is_new_term) {
      sender->second.Begin(other.cursor);
    } else {
      sender->second.Probe();
    }
  }
  return has_all;
}

Async<Status> PartitionReplica::PurgeOldDeleteMarkers(TablePtr table) {
  LocalShard* const shard = context_->shard;
  uint64_t position = std::min(proved_earlier_, last_delete_marker_);
  Range range = Range{table->layout.Bucket(BucketKind::kDeleteMarkers, outbox_.self)}.Within(outbox_.partition);
  range.bytes_max = MemoryQuota::kUncountedBytes;
  WallMicros slowest_clock = ItemVersion::kTimeMax;
  for (const auto& [id, sender] : senders_) slowest_clock = std::min(slowest_clock, sender.ClockOfReceiver());
  bool has_early = false;
  for (bool goes_on = position > purged_; goes_on;) {
    const consistent::Call call = CallOnRange(range, PurgeDeleteMarkers{outbox_.self, position, slowest_clock});
    const Result<DeleteMarkersPurged> page =
        (co_await context_->catalog->RunFenced(table, &call)).and_then(Decode<DeleteMarkersPurged>);
    if (!page) co_return Fail(page.error());
    has_early |= page->has_early;
    position = page->position;
    if (page->through) range.KeepAfter(*page->through);
    goes_on = page->through && !range.empty();
    co_await shard->background_admission.Spend(page->bytes);
    // The other work does not wait for a long purge.
    if (const TablePtr now = context_->Find(outbox_.self); now == nullptr || HasToAdopt(*now)) co_return Status{};
  }
  if (has_early) {
    // A slow clock may have been set since its last answer.
    for (auto& [id, sender] : senders_) sender.Probe();
  } else {
    purged_ = std::max(purged_, position);
  }
  proved_earlier_ = proved_;
  purge_at_ = shard->Now() + shard->config->delete_markers_kept_for * (has_early ? kPeriodsForEarlyDeleteMarkers : 1);
  co_return Status{};
}

}  // namespace dynamo::table

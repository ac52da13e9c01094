#include "node/service/global/batch_sender.h"

#include <fmt/format.h>

#include "common/base/check.h"

namespace dynamo::table {
namespace {

// The pause after a batch is this for each one that travels, so it grows with the root of the round trip.
constexpr Duration kPauseForABatch = std::chrono::milliseconds(8);
constexpr size_t kSamplesMax = 64;
constexpr size_t kOutboxBatchBytes = 2 * MemoryQuota::kSmallBytes;
constexpr Duration kCursorStoredAfter = std::chrono::seconds(5);
// A receiver that restarts asks for a batch. This covers the loss of that message.
constexpr Duration kProbeEvery = std::chrono::minutes(10);

bool DiffersInPositions(ReplicationProgress progress, const std::optional<ReplicationProgress>& other) {
  if (other) progress.history_point = other->history_point;
  return progress != other;
}

std::string_view TextOfRefusal(Arrived::Outcome outcome) {
  using enum Arrived::Outcome;
  switch (outcome) {
    case kOtherList: return "its list of replicas differs from this site's";
    case kLocked: return "a transaction there holds an item";
    case kBusy: return "its global indexes or its stream are behind";
    case kStale: return "its replica is stale";
    default: return "it has refused a delayed batch";
  }
}

}  // namespace

BatchSender::BatchSender(GlobalContext* context, Outbox* outbox, const ListedReplica& receiver)
    : context_(context),
      shard_(context->shard),
      outbox_(outbox),
      receiver_(receiver.id),
      site_(receiver.site),
      counters_(context->CountersOf(site_)),
      job_(context->calls, &context->failures, outbox->partition, [this] { return Turn(); }) {}

void BatchSender::Begin(const std::optional<ReplicationProgress>& cursor) {
  progress_.OnTermBegun(cursor);
  last_answer_ = sent_;
  store_at_.reset();
  samples_.clear();
  through_ = kSinceEver;
  Probe();
}

void BatchSender::OnAppended() {
  if (OwnWritesIn(answered()) >= outbox_->end && is_leader()) through_ = shard_->Now();
  if (context_->links->reachable.contains(site_)) job_.Wake();
}

void BatchSender::Probe() {
  probed_after_ = sent_;
  progress_.RequestProbe();
  job_.Wake();
}

bool BatchSender::is_leader() const {
  return !retired_ && outbox_->term && outbox_->term == context_->calls->TermLed(outbox_->partition);
}

WallMicros BatchSender::ClockOfReceiver() const {
  if (!clock_) return 0;
  const auto passed = std::chrono::duration_cast<std::chrono::microseconds>(shard_->Now() - clock_->first);
  return std::min(clock_->second, ItemVersion::kTimeMax) + static_cast<WallMicros>(passed.count());
}

void BatchSender::Review() {
  const bool may_send = is_leader() && context_->links->reachable.contains(site_);
  if (!may_send) backfill_room_.reset();
  if (shard_->Now() >= probe_at_) progress_.RequestProbe();
  const bool stores = is_leader() && is_cursor_due();
  const bool has_work = progress_.is_held() || progress_.HasNews(outbox_->end) || progress_.is_walking();
  if (stores || (may_send && has_work)) job_.Wake();
}

Async<Result<Duration>> BatchSender::Turn() {
  const TablePtr table = context_->Find(outbox_->self);
  if (table == nullptr || !is_leader()) co_return Job::kUntilWoken;
  if (is_cursor_due()) co_return (co_await StoreCursor(table)).map([] { return Job::kNoPause; });
  if (!context_->links->reachable.contains(site_)) co_return Job::kUntilWoken;
  switch (progress_.Next(shard_->Now(), /*has_page=*/backfill_room_.has_value())) {
    case SendProgress::Action::kAwaitAnswer: co_return Job::kUntilWoken;  // Each answer wakes the job.
    case SendProgress::Action::kPause: co_return progress_.retry_at() - shard_->Now();
    case SendProgress::Action::kSend: break;
  }
  progress_.Resume();
  PrepareBackfill();

  // Only a read shows whether the backfill may begin.
  const bool asks_to_backfill = progress_.is_walking() && !may_backfill_;
  if (!progress_.HasNews(outbox_->end) && !backfill_room_ && !asks_to_backfill) co_return Job::kUntilWoken;
  Result<Duration> pause = co_await SendNext(table);
  if (!pause) {
    progress_.OnFailure(pause.error(), shard_->Now());
    pause.error().message = fmt::format("table {}: {}", table->definition.name, pause.error().message);
  }
  co_return pause;
}

void BatchSender::PrepareBackfill() {
  if (!progress_.is_walking() || progress_.has_failed()) {
    backfill_room_.reset();
    return;
  }
  if (!may_backfill_ || backfill_room_ || awaits_backfill_) return;
  awaits_backfill_ = true;
  shard_->env.scope->Spawn(AwaitTurnToBackfill());
}

// The procedure also checks the history point of a progress record that this leader has not made (rule G17).
Async<Status> BatchSender::StoreCursor(TablePtr table) {
  store_at_.reset();
  consistent::Call call =
      CallOn({}, Acknowledge{outbox_->self, receiver_, answered(), context_->tables->leader_epoch()});
  call.group.partition = outbox_->partition;
  const Result<ReplicaRecord> record =
      (co_await context_->catalog->RunFenced(std::move(table), &call)).and_then(Decode<ReplicaRecord>);
  if (!record) co_return OnCursorNotStored(record.error());
  outbox_->on_record(*record);
  co_return Status{};
}

Status BatchSender::OnCursorNotStored(const Error& error) {
  if (error.code == Errc::kInvalidArgument) {
    // The receiver's next answer replaces a malformed progress.
    progress_.set_answered(std::nullopt);
  } else {
    store_at_ = shard_->Now();
  }
  progress_.OnFailure(error, shard_->Now());
  return Fail(error);
}

Async<> BatchSender::AwaitTurnToBackfill() {
  const size_t unpaid = std::exchange(unpaid_backfill_bytes_, 0);
  co_await shard_->background_admission.Spend(unpaid, Urgency::kAwaited);
  Result<MemoryQuota::Share> room =
      co_await context_->RoomOf(site_).Await(kOutboxBatchBytes, shard_->Now() + shard_->config->site_timeout);
  awaits_backfill_ = false;
  if (!is_leader()) co_return;
  if (room) backfill_room_ = *std::move(room);
  job_.Wake();
}

// Any owner's entries will do, because they never change, and their positions show a gap.
Async<Result<BatchSender::Listed>> BatchSender::ListOutbox(TablePtr table, ReadBatch* read,
                                                           std::vector<KeyName>* keys) {
  const Layout& layout = table->layout;
  uint64_t position = read->known->through;
  Range range = RangeWithPrefix(layout.RecordOf(outbox_->self, outbox_->partition));
  range.KeepAfter(layout.OutboxEntry(outbox_->self, outbox_->partition, position).key);
  range.keys_max = static_cast<uint32_t>(progress_.keys_max());
  range.bytes_max = std::clamp<uint64_t>(outbox_->end - position, MemoryQuota::kUncountedBytes, kSmallPageBytes);
  const Result<Records> page =
      (co_await context_->calls->Run(CallOnRange(std::move(range), Look(), peer::GroupCall::LEADER_READ)))
          .and_then(Decode<Records>);
  if (!page) co_return Fail(page.error());
  Listed listed;
  const WallMicros now = shard_->CorrectedWallTime();
  for (const Record& record : page->records) {
    Result<OutboxEntry> entry = Decode<OutboxEntry>(record.value);
    if (!entry) co_return Fail(std::move(entry.error()));
    position += entry->length();
    const size_t more = entry->key.size() + entry->item_bytes;
    if (record.key != layout.OutboxEntry(outbox_->self, outbox_->partition, position).key) break;
    if (listed.bytes > 0 && listed.bytes + more > kOutboxBatchBytes) break;
    listed.bytes += more;
    listed.written_at = shard_->Now() - Duration(now - std::min(now, record.written_us));
    keys->push_back({layout.Bucket(table->schema(), nullptr), std::move(entry->key)});
    read->ends.push_back(position);
  }
  co_return listed;
}

void BatchSender::ReportPace(const Sent& sent) const {
  constexpr Duration kBehindAfter = std::chrono::seconds(2), kFarBehindAfter = std::chrono::seconds(5);
  ChangeConsumers& consumers = context_->calls->consumers();
  const Duration age = shard_->Now() - sent.listed.written_at.value_or(shard_->Now());
  if (age < kBehindAfter) return consumers.OnReplicaProgress(sent.table, receiver_, sent.listed.bytes);
  WriterPace& pace = consumers.Replica(sent.table, receiver_);
  pace.OnBehind(sent.listed.bytes, shard_->Now());
  if (age > kFarBehindAfter) pace.OnFarBehind(shard_->Now() + WriterPace::kSilenceMax);
}

Async<Result<Duration>> BatchSender::SendNext(TablePtr table) {
  const bool was_probing = progress_.TakeProbe();
  std::optional<MemoryQuota::Share> room = std::exchange(backfill_room_, std::nullopt);
  const bool has_page = room.has_value();
  ReadBatch read{outbox_->self, receiver_, kOutboxBatchBytes, hashes_, progress_.known()};
  std::vector<KeyName> keys;
  Result<Listed> listed = Listed();
  const bool is_behind = read.known && read.known->through < outbox_->end;
  if (is_behind && (may_backfill_ || read.known->complete_through) && !progress_.has_failed())
    listed = co_await ListOutbox(table, &read, &keys);
  if (!listed) co_return Fail(std::move(listed.error()));
  if (!room) {
    const size_t wanted = std::max(listed->bytes, room_wanted_);
    room_wanted_ = 0;
    Result<MemoryQuota::Share> share =
        co_await context_->RoomOf(site_).Await(wanted, shard_->Now() + shard_->config->site_timeout);
    if (!share) co_return Fail(std::move(share.error()));
    room = *std::move(share);
  }

  consistent::Call call = CallOn(std::move(keys), read, peer::GroupCall::READ);
  call.group.partition = outbox_->partition;
  if (has_page) {
    call.range = RangeOfBackfill(table->layout, table->schema(), outbox_->partition, *read.known);
    call.range->keys_max = static_cast<uint32_t>(progress_.keys_max());
    call.range->bytes_max = kSmallPageBytes;
  }
  const TimePoint asked = shard_->Now();
  const uint64_t appends = outbox_->appends;
  consistent::Reply reply = co_await context_->catalog->RunFenced(table, &call);
  Result<BatchRead> found = reply.and_then(Decode<BatchRead>);
  if (!found) co_return Fail(std::move(found.error()));
  const bool is_current = !progress_.is_held() && is_leader();
  const bool may_send = is_current && (has_page || room->Grow(reply->size()));
  if (!may_send) {
    room_wanted_ = reply->size();
    if (was_probing) progress_.RequestProbe();
    co_return Job::kNoPause;
  }
  if (appends == outbox_->appends) outbox_->end = found->end;
  AddSample({asked, found->last_own});
  const bool has_leave_to_backfill = found->may_backfill && !may_backfill_;
  may_backfill_ = found->may_backfill;
  Batch& batch = found->batch;
  if (!was_probing && !DiffersInPositions(batch.progress, progress_.known())) {
    if (has_leave_to_backfill) co_return Job::kNoPause;
    co_return may_backfill_ ? 2 * LeaderJob::kSoon : Job::kUntilWoken;
  }

  ++sent_;
  const Sent sent{sent_,   batch.progress,    batch.entries.size(), has_page, batch.page.has_value(),
                  *listed, table->schema().id};
  if (has_page) unpaid_backfill_bytes_ += batch.page ? batch.page->bytes : reply->size();
  const bool has_backlog = read.ends.size() == progress_.keys_max() || 2 * listed->bytes > kOutboxBatchBytes;
  batch.opens_term = progress_.opens_term();
  progress_.OnSent(batch.progress, has_page);
  probe_at_ = shard_->Now() + kProbeEvery;
  Async<Result<Arrived>> answer =
      context_->Ask(site_, SendBatch{RouteTo(*table, receiver_), outbox_->partition, std::move(batch)}, kNoDeadline,
                    has_page ? SiteLinks::Lane::kBulk : SiteLinks::Lane::kWrites);
  shard_->env.scope->Spawn(AwaitAnswer(std::move(answer), sent, *std::move(room)));
  if (has_backlog || has_page) co_return Job::kNoPause;
  co_return static_cast<int64_t>(progress_.in_flight()) * kPauseForABatch;
}

Async<> BatchSender::AwaitAnswer(Async<Result<Arrived>> answer, Sent sent, MemoryQuota::Share /*room*/) {
  const Result<Arrived> arrived = co_await std::move(answer);
  progress_.OnReturned();
  if (sent.number > last_answer_) {
    last_answer_ = sent.number;
    if (arrived) {
      OnAnswer(sent, *arrived);
    } else {
      progress_.OnFailure(arrived.error(), shard_->Now());
    }
  }
  if (is_leader()) job_.Wake();
}

void BatchSender::OnAnswer(const Sent& sent, const Arrived& arrived) {
  const bool is_accepted = arrived.outcome == Arrived::Outcome::kAccepted;
  clock_ = {shard_->Now(), arrived.now};
  const std::optional<ReplicationProgress> before = answered();
  progress_.set_answered(is_accepted ? sent.progress : arrived.progress);
  if (before != answered()) {
    // Backfills wait for the stored cursors to have the list (rule G20).
    const bool is_urgent = !is_accepted || !before || before->list != sent.progress.list;
    const TimePoint due = shard_->Now() + (is_urgent ? Duration(0) : kCursorStoredAfter);
    store_at_ = std::min(store_at_.value_or(due), due);
  }
  if (is_accepted) {
    OnAccepted(sent, arrived);
  } else {
    OnRefused(arrived.outcome);
  }
}

void BatchSender::OnAccepted(const Sent& sent, const Arrived& arrived) {
  while (!samples_.empty() && OwnWritesIn(answered()) >= samples_.front().last_own) {
    through_ = std::max(through_, samples_.front().time);
    samples_.pop_front();
  }
  counters_.sent.Add(sent.entries);
  ReportPace(sent);
  if (sent.has_page) {
    counters_.walked.Add();
    if (!sent.has_hash && sent.entries > 0) hashes_ = 2 * arrived.stored < sent.entries;
  }
  accepted_ = sent.number;
  progress_.OnAccepted(sent.progress, outbox_->end);
}

void BatchSender::OnRefused(Arrived::Outcome outcome) {
  using enum Arrived::Outcome;
  if (outcome == kOtherList) {
    context_->RefreshSoon();
  } else if (outcome == kOtherPage) {
    hashes_ = false;
  }
  if (outcome == kOtherProgress || outcome == kOtherPage) return progress_.OnRefused();
  progress_.OnFailure({Errc::kUnavailable, fmt::format("site {}: {}", site_, TextOfRefusal(outcome))}, shard_->Now());
}

void BatchSender::AddSample(Sample sample) {
  DYNAMO_CHECK(samples_.empty() || samples_.back().time <= sample.time);  // Rule G9.
  const bool replaces =
      !samples_.empty() && (samples_.back().last_own == sample.last_own || samples_.size() == kSamplesMax);
  if (replaces) samples_.pop_back();
  samples_.push_back(sample);
}

}  // namespace dynamo::table

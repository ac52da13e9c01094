#include "node/service/global/batch_sender.h"

#include <fmt/format.h>

namespace dynamo::table {
namespace {

// The pause after a batch is this for each one that travels, so it grows with the root of the round trip.
constexpr Duration kPauseForABatch = std::chrono::milliseconds(8);
constexpr size_t kInFlightMax = 16, kSamplesMax = 64;
constexpr size_t kOutboxBatchBytes = 2 * ValueRoom::kSmallBytes;
// Only an item shows whether it has space again.
constexpr Duration kPauseForAFullReceiver = std::chrono::seconds(15);
constexpr Duration kCursorStoredAfter = std::chrono::seconds(5);
// A receiver that restarts asks for a batch. This covers the loss of that message.
constexpr Duration kProbeEvery = std::chrono::minutes(10);

bool DiffersInPositions(Mark mark, const std::optional<Mark>& other) {
  if (other) mark.witness = other->witness;
  return mark != other;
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

void BatchSender::Begin(const std::optional<Mark>& cursor) {
  answered_ = cursor;
  last_answer_ = sent_;
  holds_ = opens_term_ = true;
  store_at_.reset();
  samples_.clear();
  through_ = kSinceEver;
  Probe();
}

void BatchSender::OnAppended() {
  if (OwnWritesIn(answered_) >= outbox_->end && works()) through_ = shard_->Now();
  if (context_->links->reachable.contains(site_)) job_.Wake();
}

void BatchSender::Probe() {
  probed_after_ = sent_;
  probes_ = true;
  job_.Wake();
}

bool BatchSender::works() const {
  return !retired_ && outbox_->term && outbox_->term == context_->calls->TermLed(outbox_->partition);
}

WallMicros BatchSender::ClockOfReceiver() const {
  if (!clock_) return 0;
  const auto passed = std::chrono::duration_cast<std::chrono::microseconds>(shard_->Now() - clock_->first);
  return std::min(clock_->second, ItemStamp::kTimeMax) + static_cast<WallMicros>(passed.count());
}

bool BatchSender::HasNews() const { return probes_ || !known_ || known_->through < outbox_->end; }

void BatchSender::Review() {
  const bool may_send = works() && context_->links->reachable.contains(site_);
  if (!may_send) walk_room_.reset();
  probes_ |= shard_->Now() >= probe_at_;
  const bool stores = works() && store_at_ && shard_->Now() >= *store_at_;
  if (stores || (may_send && (holds_ || HasNews() || !known_->walk.empty()))) job_.Wake();
}

Async<Result<Duration>> BatchSender::Turn() {
  const TablePtr table = context_->Find(outbox_->self);
  if (table == nullptr || !works()) co_return Job::kUntilWoken;
  if (store_at_ && shard_->Now() >= *store_at_)
    co_return (co_await StoreCursor(table)).map([] { return Job::kNoPause; });
  if (!context_->links->reachable.contains(site_)) co_return Job::kUntilWoken;
  // Each answer wakes the job.
  if (in_flight_ >= (holds_ || walk_room_ ? 1 : kInFlightMax)) co_return Job::kUntilWoken;
  if (shard_->Now() < try_at_) co_return try_at_ - shard_->Now();
  if (std::exchange(holds_, false)) known_ = answered_;

  const bool walks = known_ && !known_->walk.empty();
  if (!walks || has_failed_) walk_room_.reset();
  if (walks && may_walk_ && !has_failed_ && !walk_room_ && !std::exchange(awaits_walk_, true))
    shard_->env.scope->Spawn(AwaitTurnToWalk());
  if (!HasNews() && !walk_room_ && (!walks || may_walk_)) co_return Job::kUntilWoken;
  Result<Duration> pause = co_await SendNext(table);
  if (!pause) OnFailure(pause.error());
  if (!pause) pause.error().message = fmt::format("table {}: {}", table->definition.name, pause.error().message);
  co_return pause;
}

// The procedure also checks the witness of a mark that this leader has not made (rule G17).
Async<Status> BatchSender::StoreCursor(TablePtr table) {
  store_at_.reset();
  consistent::Call call = CallOn({}, Acknowledge{outbox_->self, receiver_, answered_, context_->tables->life()});
  call.group.partition = outbox_->partition;
  const Result<ReplicaRecord> record =
      (co_await context_->catalog->RunFenced(std::move(table), &call)).and_then(Decode<ReplicaRecord>);
  if (record) outbox_->on_record(*record);
  if (record) co_return Status{};
  // The receiver's next answer replaces a malformed mark.
  if (record.error().code == Errc::kInvalidArgument) answered_.reset();
  if (record.error().code != Errc::kInvalidArgument) store_at_ = shard_->Now();
  OnFailure(record.error());
  co_return Fail(record.error());
}

Async<> BatchSender::AwaitTurnToWalk() {
  co_await shard_->background_admission.Spend(std::exchange(unpaid_walk_bytes_, 0), Urgency::kAwaited);
  Result<ValueRoom::Share> room =
      co_await context_->RoomOf(site_).Await(kOutboxBatchBytes, shard_->Now() + shard_->config->site_timeout);
  awaits_walk_ = false;
  if (room && works()) walk_room_ = *std::move(room);
  if (works()) job_.Wake();
}

// Any owner's entries will do, because they never change, and their positions show a gap.
Async<Result<BatchSender::Listed>> BatchSender::ListOutbox(TablePtr table, ReadBatch* read,
                                                           std::vector<KeyName>* keys) {
  const Layout& layout = table->layout;
  uint64_t position = read->known->through;
  Range range = RangeWithPrefix(layout.RecordOf(outbox_->self, outbox_->partition));
  range.KeepAfter(layout.OutboxEntry(outbox_->self, outbox_->partition, position).key);
  range.keys_max = static_cast<uint32_t>(keys_max_);
  range.bytes_max = std::clamp<uint64_t>(outbox_->end - position, ValueRoom::kUncountedBytes, kSmallPageBytes);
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
  Followers& followers = context_->calls->followers();
  const Duration age = shard_->Now() - sent.listed.written_at.value_or(shard_->Now());
  if (age < kBehindAfter) return followers.OnReplicaProgress(sent.table, receiver_, sent.listed.bytes);
  WriterPace& pace = followers.Replica(sent.table, receiver_);
  pace.OnBehind(sent.listed.bytes, shard_->Now());
  if (age > kFarBehindAfter) pace.OnFarBehind(shard_->Now() + WriterPace::kSilenceMax);
}

Async<Result<Duration>> BatchSender::SendNext(TablePtr table) {
  const bool was_probing = std::exchange(probes_, false);
  std::optional<ValueRoom::Share> room = std::exchange(walk_room_, std::nullopt);
  const bool has_page = room.has_value();
  ReadBatch read{outbox_->self, receiver_, kOutboxBatchBytes, hashes_, known_};
  std::vector<KeyName> keys;
  Result<Listed> listed = Listed();
  if (known_ && known_->through < outbox_->end && (may_walk_ || known_->proved) && !has_failed_)
    listed = co_await ListOutbox(table, &read, &keys);
  if (!listed) co_return Fail(std::move(listed.error()));
  if (!room) {
    const size_t wanted = std::max(listed->bytes, std::exchange(room_wanted_, 0));
    Result<ValueRoom::Share> share =
        co_await context_->RoomOf(site_).Await(wanted, shard_->Now() + shard_->config->site_timeout);
    if (!share) co_return Fail(std::move(share.error()));
    room = *std::move(share);
  }

  consistent::Call call = CallOn(std::move(keys), read, peer::GroupCall::READ);
  call.group.partition = outbox_->partition;
  if (has_page) {
    call.range = RangeOfWalk(table->layout, table->schema(), outbox_->partition, *read.known);
    call.range->keys_max = static_cast<uint32_t>(keys_max_);
    call.range->bytes_max = kSmallPageBytes;
  }
  const TimePoint asked = shard_->Now();
  const uint64_t appends = outbox_->appends;
  consistent::Reply reply = co_await context_->catalog->RunFenced(table, &call);
  Result<BatchRead> found = reply.and_then(Decode<BatchRead>);
  if (!found) co_return Fail(std::move(found.error()));
  if (holds_ || !works() || (!has_page && !room->Grow(reply->size()))) {
    room_wanted_ = reply->size();
    probes_ |= was_probing;
    co_return Job::kNoPause;
  }
  if (appends == outbox_->appends) outbox_->end = found->end;
  AddSample({asked, found->last_own});
  const bool has_leave_to_walk = !std::exchange(may_walk_, found->may_walk) && may_walk_;
  Batch& batch = found->batch;
  if (!was_probing && !DiffersInPositions(batch.mark, known_))
    co_return has_leave_to_walk ? Job::kNoPause : may_walk_ ? 2 * LeaderJob::kSoon : Job::kUntilWoken;

  const Sent sent{++sent_, batch.mark,        batch.entries.size(), has_page, batch.page.has_value(),
                  *listed, table->schema().id};
  if (has_page) unpaid_walk_bytes_ += batch.page ? batch.page->bytes : reply->size();
  const bool has_backlog = read.ends.size() == keys_max_ || 2 * listed->bytes > kOutboxBatchBytes;
  batch.opens_term = opens_term_;
  holds_ = has_page || has_failed_ || !known_ || keys_max_ == 1;
  known_ = batch.mark;
  probe_at_ = shard_->Now() + kProbeEvery;
  ++in_flight_;
  Async<Result<Arrived>> answer =
      context_->Ask(site_, SendBatch{RouteTo(*table, receiver_), outbox_->partition, std::move(batch)}, kNoDeadline,
                    has_page ? SiteLinks::Lane::kBulk : SiteLinks::Lane::kWrites);
  shard_->env.scope->Spawn(AwaitAnswer(std::move(answer), sent, *std::move(room)));
  co_return has_backlog || has_page ? Job::kNoPause : kPauseForABatch* static_cast<int64_t>(in_flight_);
}

Async<> BatchSender::AwaitAnswer(Async<Result<Arrived>> answer, Sent sent, ValueRoom::Share /*room*/) {
  const Result<Arrived> arrived = co_await std::move(answer);
  --in_flight_;
  if (sent.number > last_answer_) {
    last_answer_ = sent.number;
    arrived ? OnAnswer(sent, *arrived) : OnFailure(arrived.error());
  }
  if (works()) job_.Wake();
}

void BatchSender::OnAnswer(const Sent& sent, const Arrived& arrived) {
  using enum Arrived::Outcome;
  const bool is_accepted = arrived.outcome == kAccepted;
  clock_ = {shard_->Now(), arrived.now};
  const std::optional<Mark> before = std::exchange(answered_, is_accepted ? sent.mark : arrived.mark);
  if (before != answered_) {
    // Walks wait for the stored cursors to have the list (rule G20).
    const bool is_urgent = !is_accepted || !before || before->list != sent.mark.list;
    const TimePoint due = shard_->Now() + (is_urgent ? Duration(0) : kCursorStoredAfter);
    store_at_ = std::min(store_at_.value_or(due), due);
  }
  if (arrived.outcome == kOtherList) context_->RefreshSoon();
  if (arrived.outcome == kOtherPage) hashes_ = false;
  if (!is_accepted) {
    holds_ = probes_ = true;
    if (arrived.outcome != kOtherMark && arrived.outcome != kOtherPage)
      OnFailure({Errc::kUnavailable, fmt::format("site {}: {}", site_, TextOfRefusal(arrived.outcome))});
    return;
  }

  for (; !samples_.empty() && OwnWritesIn(answered_) >= samples_.front().last_own; samples_.pop_front())
    through_ = std::max(through_, samples_.front().time);
  counters_.sent.Add(sent.entries);
  ReportPace(sent);
  if (sent.has_page) counters_.walked.Add();
  if (sent.has_page && !sent.has_hash && sent.entries > 0) hashes_ = 2 * arrived.stored < sent.entries;
  opens_term_ = false;
  accepted_ = sent.number;
  // An empty batch does not show that the receiver takes items again.
  if (std::exchange(has_failed_, false) && (HasNews() || !sent.mark.walk.empty())) return;
  keys_max_ = std::min(2 * keys_max_, Batch::kKeysMax);
  backoff_.Reset();
  error_.clear();
}

// A few keys can name items that are too large for one call, here or there.
void BatchSender::OnFailure(const Error& error) {
  constexpr size_t kShrinksBy = 16;
  holds_ = probes_ = true;
  if (error.code == Errc::kTooLarge && keys_max_ > 1) {
    keys_max_ = std::max<size_t>(1, keys_max_ / kShrinksBy);
    return;
  }
  error_ = error.message;
  if (error.code == Errc::kReadOnly) {
    keys_max_ = 1;
    has_failed_ = true;
    try_at_ = shard_->Now() + kPauseForAFullReceiver;
    return;
  }
  if (!std::exchange(has_failed_, true) || in_flight_ == 0) try_at_ = shard_->Now() + backoff_.Next();
}

void BatchSender::AddSample(Sample sample) {
  const bool replaces =
      !samples_.empty() && (samples_.back().last_own == sample.last_own || samples_.size() == kSamplesMax);
  if (replaces) samples_.pop_back();
  samples_.push_back(sample);
}

}  // namespace dynamo::table

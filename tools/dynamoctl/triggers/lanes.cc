#include "tools/dynamoctl/triggers/lanes.h"

#include "common/base/descriptor_limit.h"
#include "common/base/hash.h"
#include "common/base/steady_now.h"

namespace dynamo::ctl {
namespace {

// Of all shards together. Each has an equal share, and holds at least one page.
constexpr size_t kBufferedBytesMax = 64u << 20;
constexpr size_t kLanesOfAllShardsMax = 1024;
// With the share of its shard's reader.
constexpr size_t kDescriptorsPerLane = 10;

size_t LanesOfAShard(const TriggerRules& rules, const StreamListing& stream) {
  const auto open = static_cast<size_t>(std::ranges::count(stream.shards, false, &ListedShard::is_closed));
  const size_t of_all_shards = std::min<size_t>(kLanesOfAllShardsMax, DescriptorLimit() / kDescriptorsPerLane);
  return std::clamp<size_t>(of_all_shards / std::max<size_t>(open, 1), 1, rules.lanes);
}

}  // namespace

ShardLanes::ShardLanes(TriggerContext* context, const StreamListing& stream, std::stop_token stop)
    : context_(context),
      rules_(*context->rules),
      stream_arn_(stream.arn),
      partition_key_(stream.partition_key),
      stop_(std::move(stop)),
      lanes_(LanesOfAShard(rules_, stream)) {
  ++context_->shards;
  for (Lane& lane : lanes_) lane.thread = std::thread(&ShardLanes::Run, this, &lane);
}

ShardLanes::~ShardLanes() {
  Join();
  --context_->shards;
}

void ShardLanes::Join() {
  for (Lane& lane : lanes_) {
    if (lane.thread.joinable()) lane.thread.join();
  }
}

// ---- For the reader

bool ShardLanes::IsFull() const { return bytes_ >= kBufferedBytesMax / context_->shards; }

void ShardLanes::AwaitRoom() {
  std::unique_lock lock(mutex_);
  finished_.wait(lock, stop_, [this] { return !IsFull(); });
}

void ShardLanes::AwaitFinished() {
  std::unique_lock lock(mutex_);
  is_ending_ = true;
  for (Lane& lane : lanes_) lane.wake.notify_one();
  finished_.wait(lock, stop_, [this] { return bytes_ == 0; });
}

void ShardLanes::Add(boost::json::array records) {
  std::vector<Pending> passed;
  // Only this thread changes it.
  std::string previous = last_read_;
  const TimePoint now = SteadyNow();
  for (boost::json::value& record : records) {
    TurnIntoLambdaRecord(stream_arn_, &record);
    if (rules_.filter.Passes(record)) passed.push_back({EventRecordOf(record, partition_key_), read_++, previous, now});
    previous = SequenceOfRecord(record);
  }
  context_->filtered->Add(records.size() - passed.size());

  const std::lock_guard lock(mutex_);
  last_read_ = std::move(previous);
  for (Pending& record : passed) {
    Lane& lane = lanes_[HashOf(record.partition_key).low % lanes_.size()];
    bytes_ += record.bytes();
    lane.bytes += record.bytes();
    lane.records.push_back(std::move(record));
  }
  for (Lane& lane : lanes_) {
    if (!lane.records.empty()) lane.wake.notify_one();
  }
}

ShardSink::Progress ShardLanes::progress() const {
  const std::lock_guard lock(mutex_);
  const Pending* first = nullptr;
  for (const Lane& lane : lanes_) {
    if (!lane.records.empty() && (first == nullptr || lane.records.front().number < first->number))
      first = &lane.records.front();
  }
  return first == nullptr ? Progress{last_read_} : Progress{first->previous, first->created_us};
}

// ---- The threads of the lanes

void ShardLanes::Run(Lane* lane) {
  Sender sender{Receiver(&rules_.receiver),
                {context_->state_table, std::chrono::seconds(0)},
                {context_->problems, "delivery_fails"}};
  for (EventBatch batch = AwaitBatch(lane); !batch.empty(); batch = AwaitBatch(lane)) {
    if (!Deliver(std::move(batch), lane, &sender)) return;
  }
}

bool ShardLanes::HasWholeBatch(const Lane& lane) const {
  return lane.records.size() >= rules_.batch_size || lane.bytes >= kEventBytesMax || is_ending_ || IsFull();
}

EventBatch ShardLanes::AwaitBatch(Lane* lane) {
  std::unique_lock lock(mutex_);
  if (!lane->wake.wait(lock, stop_, [lane] { return !lane->records.empty(); })) return {};
  if (const Duration left = lane->records.front().added + rules_.batching_window - SteadyNow(); left > Duration(0))
    lane->wake.wait_for(lock, stop_, left, [this, lane] { return HasWholeBatch(*lane); });
  EventBatch batch;
  size_t bytes = 0;
  // A deque keeps its elements in place while others are added.
  for (const Pending& record : lane->records) {
    bytes += record.json.size() + 1;
    if (batch.size() == rules_.batch_size || (!batch.empty() && bytes > kEventBytesMax)) break;
    batch.push_back(&record);
  }
  return batch;
}

bool ShardLanes::AwaitLease() const {
  while (!context_->lease->is_held()) {
    if (!SleepUnlessStopped(std::chrono::milliseconds(100), stop_)) return false;
  }
  return !stop_.stop_requested();
}

// The lease may run out, and records may expire, while the lane waits for its turn. So the turn comes first.
bool ShardLanes::AwaitTurnAndLease() {
  if (!context_->turns.Take(stop_)) return false;
  if (AwaitLease()) return true;
  context_->turns.GiveBack();
  return false;
}

bool ShardLanes::Deliver(EventBatch batch, Lane* lane, Sender* sender) {
  for (BatchDelivery delivery(std::move(batch), rules_.retries); !delivery.done();) {
    if (!AwaitTurnAndLease()) return false;
    if (const EventBatch expired = delivery.TakeExpired(SystemTime()); !expired.empty()) {
      context_->turns.GiveBack();
      if (!GiveUp(expired, "it is older than the maximum record age", lane, sender)) return false;
      continue;
    }
    const Verdict verdict = sender->receiver.Post(delivery.next());
    context_->turns.GiveBack();
    if (verdict.outcome == Verdict::Outcome::kDelivered) {
      sender->problem.Clear();
    } else {
      sender->problem.Set(verdict.cause, verdict.detail);
    }
    const BatchDelivery::Step step = delivery.OnVerdict(verdict);
    context_->delivered->Add(step.delivered.size());
    Finish(step.delivered, lane);
    const std::string reason = verdict.detail.empty() ? verdict.cause : verdict.cause + ": " + verdict.detail;
    if (!GiveUp(step.given_up, reason, lane, sender)) return false;
    if (step.pause > Duration(0) && !SleepUnlessStopped(step.pause, stop_)) return false;
  }
  sender->problem.Clear();
  return true;
}

// The checkpoint passes a record only after it is stored.
bool ShardLanes::GiveUp(const EventBatch& records, const std::string& reason, Lane* lane, Sender* sender) {
  for (const EventRecord* record : records) {
    for (Backoff pauses(std::chrono::milliseconds(100), std::chrono::seconds(5));;) {
      if (!AwaitLease()) return false;
      const Status stored = sender->failed.Store(stream_arn_, *record, reason);
      if (stored) break;
      sender->problem.Set("a failed record cannot be stored: " + stored.error().message);
      if (!SleepUnlessStopped(pauses.Next(), stop_)) return false;
    }
    context_->failed->Add();
    context_->problems->log().Warn("record_failed sequence={} reason={}", record->sequence, Quoted(reason));
    Finish({record}, lane);
  }
  return true;
}

// The records are in the order of the lane.
void ShardLanes::Finish(const EventBatch& records, Lane* lane) {
  if (records.empty()) return;
  const std::lock_guard lock(mutex_);
  auto pending = lane->records.begin();
  for (const EventRecord* record : records) {
    while (&*pending != record) ++pending;
    pending->is_finished = true;
  }
  while (!lane->records.empty() && lane->records.front().is_finished) {
    bytes_ -= lane->records.front().bytes();
    lane->bytes -= lane->records.front().bytes();
    lane->records.pop_front();
  }
  finished_.notify_one();
}

}  // namespace dynamo::ctl

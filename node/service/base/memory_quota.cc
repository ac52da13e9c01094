#include "node/service/base/memory_quota.h"

namespace dynamo {

namespace {

Error NoRoomInTime() {
  return {Errc::kOverloaded, "overload: too many commands of large values at once; try again later"};
}

}  // namespace

// A place among those that wait.
class MemoryQuota::Turn {
 public:
  Turn(std::shared_ptr<State> state, size_t bytes, Scope* scope)
      : state_(std::move(state)), queue_(&state_->QueueOf(bytes)), tenant_(scope->trace().tenant), event_(*scope) {
    queue_->waiting.Push(tenant_, &event_);
  }
  ~Turn() {
    if (is_first()) {
      queue_->waiting.Pop(static_cast<int64_t>(taken_));
    } else {
      queue_->waiting.Remove(tenant_, &event_);
    }
    queue_->WakeFirst();
  }
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;

  bool is_first() const { return queue_->waiting.front() == &event_; }
  Event& event() { return event_; }
  void Take(size_t bytes) {
    queue_->taken += bytes;
    taken_ = bytes;
  }

 private:
  std::shared_ptr<State> state_;
  Queue* queue_;
  Tenant tenant_;
  Event event_;
  size_t taken_ = 0;
};

void MemoryQuota::Queue::WakeFirst() {
  if (!waiting.empty()) waiting.front()->Set();
}

MemoryQuota::Share& MemoryQuota::Share::operator=(Share&& other) noexcept {
  const Share before(std::move(*this));
  state_ = std::move(other.state_);
  bytes_ = other.bytes_;
  copies_ = std::move(other.copies_);
  kept_ = std::move(other.kept_);
  return *this;
}

void MemoryQuota::Share::Release() {
  if (state_ == nullptr || bytes_ == 0) return;
  Queue& queue = state_->QueueOf(bytes_);
  queue.taken -= bytes_;
  queue.WakeFirst();
}

bool MemoryQuota::Share::Grow(size_t bytes) {
  if (bytes <= this->bytes()) return true;
  Queue& queue = state_->QueueOf(bytes);
  const size_t own = &queue == &state_->QueueOf(bytes_) ? bytes_ : 0;
  const bool overtakes = own == 0 && !queue.waiting.empty();
  if (overtakes || !state_->Fits(bytes, own)) return false;
  if (!state_->headroom.Grow(&copies_, state_->rank, kCopies * bytes)) return false;
  queue.taken += bytes;
  Release();
  bytes_ = bytes;
  return true;
}

MemoryQuota::MemoryQuota(Scope* scope, Clock* clock, size_t bytes_max, Headroom headroom, Headroom::Rank rank)
    : scope_(scope), clock_(clock), state_(std::make_shared<State>()) {
  state_->bytes_max = bytes_max;
  state_->headroom = std::move(headroom);
  state_->rank = rank;
}

Async<Result<MemoryQuota::Share>> MemoryQuota::Await(size_t bytes, TimePoint deadline) {
  Share share = TakeNothing();
  const bool large = bytes > kSmallBytes;
  if (!large && share.Grow(bytes)) co_return share;
  Turn turn(state_, bytes, scope_);
  while (!turn.is_first() || !state_->Fits(bytes, /*own=*/0)) {
    turn.event() = Event(*scope_, Phase::kQueue);
    if (!co_await WaitUntil(turn.event(), *clock_, deadline)) co_return Fail(NoRoomInTime());
  }
  turn.Take(bytes);
  share.bytes_ = bytes;
  Result<Headroom::Reservation> copies =
      co_await AwaitHeadroom(scope_, clock_, state_->headroom, state_->rank, kCopies * bytes, deadline);
  if (!copies) co_return Fail(std::move(copies.error()));
  share.copies_ = *std::move(copies);
  // A value that is in memory is handled without a suspension. The next one waits behind this turn.
  if (large) co_await scope_->Yield();
  co_return share;
}

MemoryQuota::Share MemoryQuota::TakeNothing() {
  Share share;
  share.state_ = state_;
  return share;
}

// Most values are far smaller than the guess, so it has no reservation.
MemoryQuota::Share MemoryQuota::TakeGuess() {
  Share share = TakeNothing();
  if (state_->small.waiting.empty() && state_->Fits(kSmallBytes, /*own=*/0) && !state_->headroom.is_short()) {
    state_->small.taken += kSmallBytes;
    share.bytes_ = kSmallBytes;
  }
  return share;
}

// No event tells that a flush or another thread has freed memory.
Async<Result<Headroom::Reservation>> AwaitHeadroom(Scope* scope, Clock* clock, Headroom headroom, Headroom::Rank rank,
                                                   size_t bytes, TimePoint deadline) {
  for (Headroom::Reservation reservation;;) {
    if (headroom.Grow(&reservation, rank, bytes)) co_return reservation;
    if (clock->Now() >= deadline) co_return Fail(NoRoomInTime());
    co_await SleepUntil(*scope, *clock, std::min(deadline, clock->Now() + Headroom::kAskAgainAfter), Phase::kQueue);
  }
}

}  // namespace dynamo

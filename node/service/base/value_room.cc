#include "node/service/base/value_room.h"

namespace dynamo {

// A place among those that wait.
class ValueRoom::Turn {
 public:
  Turn(std::shared_ptr<State> state, Scope* scope)
      : state_(std::move(state)), place_(state_->waiting.emplace(state_->waiting.end(), *scope)) {}
  ~Turn() {
    state_->waiting.erase(place_);
    state_->WakeFirst();
  }
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;

  bool is_first() const { return place_ == state_->waiting.begin(); }
  Event& event() { return *place_; }

 private:
  std::shared_ptr<State> state_;
  std::list<Event>::iterator place_;
};

void ValueRoom::State::WakeFirst() {
  if (!waiting.empty()) waiting.front().Set();
}

ValueRoom::Share& ValueRoom::Share::operator=(Share&& other) noexcept {
  const Share before(std::move(*this));
  state_ = std::move(other.state_);
  bytes_ = other.bytes_;
  return *this;
}

ValueRoom::Share::~Share() {
  if (state_ == nullptr || bytes_ == 0) return;
  state_->taken -= bytes_;
  state_->WakeFirst();
}

bool ValueRoom::Share::Grow(size_t bytes) {
  if (bytes <= bytes_ || bytes <= kUncountedBytes) return true;
  const bool overtakes = bytes_ == 0 && !state_->waiting.empty();
  if (overtakes || !state_->Fits(bytes, bytes_)) return false;
  state_->taken += bytes - std::exchange(bytes_, bytes);
  return true;
}

ValueRoom::ValueRoom(Scope* scope, Clock* clock, size_t bytes_max)
    : scope_(scope), clock_(clock), state_(std::make_shared<State>()) {
  state_->bytes_max = bytes_max;
}

Async<Result<ValueRoom::Share>> ValueRoom::Await(size_t bytes, TimePoint deadline) {
  Share share;
  share.state_ = state_;
  if (share.Grow(bytes)) co_return share;
  Turn turn(state_, scope_);
  while (!turn.is_first() || !state_->Fits(bytes, /*own=*/0)) {
    turn.event() = Event(*scope_);
    if (!co_await WaitUntil(turn.event(), *clock_, deadline)) {
      co_return Fail(Errc::kOverloaded, "overload: too many commands of large values at once; try again later");
    }
  }
  state_->taken += bytes;
  share.bytes_ = bytes;
  co_return share;
}

}  // namespace dynamo

#include "node/env/async/scope.h"

#include <boost/asio/post.hpp>

namespace dynamo {

void Scope::Spawn(Async<> work) {
  if (!killed_) Detach(executor_, std::move(work));
}

Scope::Ticket Scope::Hold(Resumption resumption) {
  if (killed_) {
    asio::post(executor_, [doomed = std::move(resumption)] {});
    return {};
  }
  if (free_.empty()) {
    free_.push_back(static_cast<uint32_t>(slots_.size()));
    slots_.emplace_back();
  }
  const uint32_t index = free_.back();
  free_.pop_back();
  Slot& slot = slots_[index];
  slot.resumption = std::move(resumption);
  ++slot.generation;
  if (live_++ == 0) work_.emplace(executor_);
  return {index, slot.generation};
}

void Scope::Resume(Ticket ticket) {
  if (ticket.generation == 0 || ticket.slot >= slots_.size()) return;
  Slot& slot = slots_[ticket.slot];
  if (slot.generation != ticket.generation || !slot.resumption) return;
  asio::post(executor_, std::move(slot.resumption));
  free_.push_back(ticket.slot);
  if (--live_ == 0) work_.reset();
}

void Scope::Kill() {
  killed_ = true;
  free_.clear();
  // Destroying a frame may call Resume for others, which finds no slots any more.
  std::vector<Slot> doomed = std::exchange(slots_, {});
  if (std::exchange(live_, 0) > 0) asio::post(executor_, [doomed = std::move(doomed)] {});
  work_.reset();
}

void Event::Set() {
  set_ = true;
  if (waiter_) scope_->Resume(*std::exchange(waiter_, std::nullopt));
}

Async<> Event::Wait() {
  if (set_) co_return;
  co_await scope_->Suspend([this](Scope::Ticket ticket) { waiter_ = ticket; });
}

}  // namespace dynamo

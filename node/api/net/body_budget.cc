#include "node/api/net/body_budget.h"

#include <algorithm>
#include <bit>
#include <boost/asio/basic_waitable_timer.hpp>
#include <boost/asio/post.hpp>
#include <utility>

#include "node/api/net/await_io.h"

namespace dynamo {
namespace {

// Of a socket that is not read: the default of net.ipv4.tcp_rmem. A container's limit includes it.
constexpr size_t kWaiterKernelBytes = 128u << 10;
constexpr size_t kWaitersMin = 64;

bool IsModest(size_t body_bytes, size_t bytes_max) { return body_bytes <= bytes_max / 32; }

}  // namespace

// Owned by its BodyReservation; the timer runs on the thread of the request.
struct BodyBudget::Waiter : std::enable_shared_from_this<BodyBudget::Waiter> {
  using Timer =
      asio::basic_waitable_timer<std::chrono::steady_clock, asio::wait_traits<std::chrono::steady_clock>, Executor>;

  Waiter(Executor executor, size_t wanted, Tenant of) : timer(executor), bytes(wanted), tenant(of) {}

  // The waiter may be destroyed before it wakes, if its connection ends.
  void Wake() {
    asio::post(timer.get_executor(), [weak = weak_from_this()] {
      if (const auto waiter = weak.lock()) waiter->timer.cancel();
    });
  }

  Timer timer;
  const size_t bytes;
  const Tenant tenant;
  bool admitted = false;  // Guarded by the budget's mutex.
};

BodyBudget::BodyBudget(size_t bytes_max, Metrics* metrics, std::chrono::milliseconds wait_max)
    : bytes_max_(bytes_max),
      wait_max_(wait_max),
      refused_(&metrics->counter("dynamo_requests_shed_total", "Number of requests rejected because of overload")) {}

bool BodyBudget::Fits(size_t bytes, size_t body_bytes) const {
  const size_t limit = bytes_max_ + (IsModest(body_bytes, bytes_max_) ? bytes_max_ / 8 : 0);
  return taken_ <= limit && bytes <= limit - taken_;
}

bool BodyBudget::TakeMore(size_t bytes, size_t body_bytes) {
  const std::lock_guard lock(mutex_);
  if (!Fits(bytes, body_bytes)) return false;
  taken_ += bytes;
  return true;
}

bool BodyBudget::TakeIfNoneWaits(size_t bytes) {
  const std::lock_guard lock(mutex_);
  if (waiters() > 0 || !Fits(bytes, bytes)) return false;
  taken_ += bytes;
  return true;
}

size_t BodyBudget::taken() {
  const std::lock_guard lock(mutex_);
  return taken_;
}

bool BodyBudget::IsShort() {
  const std::lock_guard lock(mutex_);
  return waiters() > 0 || std::chrono::steady_clock::now() < short_until_;
}

bool BodyBudget::TakeForLarger() {
  const std::lock_guard lock(mutex_);
  return !std::exchange(larger_, true);
}

void BodyBudget::Return(size_t bytes, bool larger) {
  const std::lock_guard lock(mutex_);
  taken_ -= bytes;
  if (larger) larger_ = false;
  AdmitWaiting();
}

FairQueue<BodyBudget::Waiter*>& BodyBudget::QueueOf(const Waiter& waiter) {
  return IsModest(waiter.bytes, bytes_max_) ? modest_waiting_ : waiting_;
}

bool BodyBudget::Enter(Waiter* waiter) {
  const std::lock_guard lock(mutex_);
  FairQueue<Waiter*>& own = QueueOf(*waiter);
  own.Push(waiter->tenant, waiter);
  AdmitWaiting();
  if (waiter->admitted || waiters() <= std::max(kWaitersMin, bytes_max_ / kWaiterKernelBytes)) return true;
  FairQueue<Waiter*>& longer = waiting_.size() > modest_waiting_.size() ? waiting_ : modest_waiting_;
  Waiter* const refused = longer.TakeLastOfLongestLine();
  if (refused != waiter) refused->Wake();
  return refused != waiter;
}

bool BodyBudget::Leave(Waiter* waiter) {
  const std::lock_guard lock(mutex_);
  if (waiter->admitted) return false;
  QueueOf(*waiter).Remove(waiter->tenant, waiter);
  AdmitWaiting();  // Smaller requests behind this one may fit now.
  return true;
}

void BodyBudget::AdmitWaiting() {
  for (FairQueue<Waiter*>* const queue : {&modest_waiting_, &waiting_}) {
    while (!queue->empty() && Fits(queue->front()->bytes, queue->front()->bytes)) {
      Waiter* const next = queue->Pop(static_cast<int64_t>(queue->front()->bytes));
      taken_ += next->bytes;
      next->admitted = true;
      next->Wake();
    }
  }
}

Async<bool> BodyReservation::Await(Executor executor, size_t bytes, std::optional<Tenant> tenant) {
  if (budget_ == nullptr) co_return true;
  if (bytes > budget_->bytes_max_) co_return Refuse();
  const auto until = std::chrono::steady_clock::now() + budget_->wait_max_;
  if (!budget_->TakeIfNoneWaits(bytes)) {
    const auto waiter = std::make_shared<BodyBudget::Waiter>(
        executor, bytes, tenant.value_or(static_cast<Tenant>(std::bit_width(bytes))));
    waiter->timer.expires_at(until);
    if (!budget_->Enter(waiter.get())) co_return Refuse();
    waiter_ = waiter;
    // Returns at once if the request is admitted already.
    co_await AwaitIo([this](IoHandler done) { waiter_->timer.async_wait(std::move(done)); });
    waiter_ = nullptr;
    if (budget_->Leave(waiter.get())) co_return Refuse();
  }
  taken_ += bytes;
  // No event tells that the service or a flush has freed memory.
  while (!Reserve(taken_)) {
    if (std::chrono::steady_clock::now() >= until) {
      budget_->Return(bytes, /*larger=*/false);
      taken_ -= bytes;
      co_return Refuse();
    }
    BodyBudget::Waiter::Timer pause(executor, Headroom::kAskAgainAfter);
    co_await AwaitIo([&pause](IoHandler done) { pause.async_wait(std::move(done)); });
  }
  whole_ = true;
  co_return true;
}

bool BodyReservation::TryTake(size_t bytes) {
  if (budget_ == nullptr) return true;
  if (!Reserve(taken_ + bytes) || !budget_->TakeMore(bytes, bytes)) return Refuse();
  taken_ += bytes;
  return true;
}

bool BodyReservation::Add(size_t bytes) {
  if (budget_ == nullptr || whole_ || bytes_ + bytes <= kUncountedBytesMax || Reserve(bytes_ + bytes))
    return Count(bytes);
  bytes_ += bytes;
  return Refuse();
}

bool BodyReservation::Count(size_t bytes) {
  bytes_ += bytes;
  if (budget_ == nullptr || whole_ || bytes_ <= kUncountedBytesMax) return true;
  if (!budget_->TakeMore(bytes_ - taken_, bytes_)) return Refuse();
  taken_ = bytes_;
  return true;
}

bool BodyReservation::Resize(size_t bytes) {
  bytes_ = bytes;
  whole_ = false;
  const size_t needed = bytes <= kUncountedBytesMax ? 0 : bytes;
  if (needed > taken_) return Add(0);
  if (needed == 0) copies_ = {};
  if (needed < taken_) budget_->Return(std::exchange(taken_, needed) - needed, /*larger=*/false);
  return true;
}

bool BodyReservation::TakeForResponse(size_t bytes) {
  if (budget_ == nullptr || bytes <= budget_->bytes_max_) return Count(bytes);
  if (larger_ || !budget_->TakeForLarger()) return Refuse();
  larger_ = true;
  return true;
}

void BodyReservation::Overdraw(size_t bytes) {
  if (budget_ == nullptr || bytes <= kUncountedBytesMax) return;
  const std::lock_guard lock(budget_->mutex_);
  budget_->taken_ += bytes;
  taken_ += bytes;
}

bool BodyReservation::Refuse() {
  budget_->refused_->Add();
  refused_ = true;
  const std::lock_guard lock(budget_->mutex_);
  budget_->short_until_ = std::chrono::steady_clock::now() + budget_->wait_max_;
  return false;
}

void BodyReservation::Free() {
  // The connection ended while the request waited.
  if (waiter_ != nullptr && !budget_->Leave(waiter_.get())) taken_ = waiter_->bytes;
  waiter_ = nullptr;
  if (taken_ > 0 || larger_) budget_->Return(taken_, larger_);
  bytes_ = taken_ = 0;
  larger_ = false;
  copies_ = {};
}

}  // namespace dynamo

// Limits the memory for large request bodies on a node, and for large responses. Requests above the
// limit wait, or are rejected as overload.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>

#include "common/base/headroom.h"
#include "common/base/metrics.h"
#include "node/core/fairness/fair_queue.h"
#include "node/env/async/async.h"

namespace dynamo {

// Shared by all client APIs. Thread-safe. Bodies of up to a 32nd of the limit may take an eighth more, so that one
// client that holds all of it does not make the ordinary requests of others fail.
class BodyBudget {
 public:
  // `metrics` outlives this. `wait_max`: how long a request waits for memory before it is rejected.
  BodyBudget(size_t bytes_max, Metrics* metrics, std::chrono::milliseconds wait_max = std::chrono::seconds(5));

  // From now on a body also waits until the node has the memory for so many copies of it. Call it before any use.
  void CountCopies(Headroom headroom, size_t copies) {
    headroom_ = std::move(headroom);
    copies_ = copies;
  }

  size_t bytes_max() const { return bytes_max_; }
  size_t taken();
  // Whether a request waits for memory, or was rejected within `wait_max`.
  bool IsShort();

 private:
  friend class BodyReservation;
  struct Waiter;

  // `body_bytes`: all of the body, with these.
  bool Fits(size_t bytes, size_t body_bytes) const;
  bool TakeMore(size_t bytes, size_t body_bytes);
  bool TakeIfNoneWaits(size_t bytes);
  bool TakeForLarger();
  void Return(size_t bytes, bool larger);
  // False: too many wait.
  bool Enter(Waiter* waiter);
  // False: the waiter was admitted before, and holds the memory that it waited for.
  bool Leave(Waiter* waiter);
  void AdmitWaiting();
  FairQueue<Waiter*>& QueueOf(const Waiter& waiter);
  size_t waiters() const { return modest_waiting_.size() + waiting_.size(); }

  const size_t bytes_max_;
  const std::chrono::milliseconds wait_max_;
  Counter* refused_;
  Headroom headroom_;
  size_t copies_ = 0;
  std::mutex mutex_;  // Guards the members below.
  size_t taken_ = 0;
  bool larger_ = false;                          // Whether a response larger than the whole budget is being sent.
  FairQueue<Waiter*> modest_waiting_, waiting_;  // Modest bodies have their own reserve, so they pass the others.
  std::chrono::steady_clock::time_point short_until_;
};

// The memory of one request or response, returned to the budget by the destructor.
class BodyReservation {
 public:
  // Smaller bodies are not counted.
  static constexpr size_t kUncountedBytesMax = 64u << 10;

  // `budget` outlives this; nullptr: no limit.
  explicit BodyReservation(BodyBudget* budget) : budget_(budget) {}
  ~BodyReservation() { Free(); }
  BodyReservation(const BodyReservation&) = delete;
  BodyReservation& operator=(const BodyReservation&) = delete;

  // Waits for the memory of a whole body of known length before it is read. Without this, many uploads at
  // once could all get stuck halfway. False: timeout; reject the request. `executor`: of the calling thread.
  // The tenant of a body that was not read yet is unknown, so those of about the same size count as one tenant.
  Async<bool> Await(Executor executor, size_t bytes, std::optional<Tenant> tenant = std::nullopt);
  // As Await, if the memory is free now.
  bool TryTake(size_t bytes);
  // Counts received bytes. False: the budget is exhausted; reject the request.
  bool Add(size_t bytes);
  // Counts a complete response, or one of several. One response at a time may be larger than the whole budget, since
  // siblings that were written one by one are read together.
  bool TakeForResponse(size_t bytes);
  // Counts a response that must be sent, also beyond the budget. Later requests then wait.
  void Overdraw(size_t bytes);
  // Counts so many bytes instead of those so far. False: the budget is exhausted.
  bool Resize(size_t bytes);

  // All that were counted, also beyond the budget.
  size_t bytes() const { return bytes_; }
  bool refused() const { return refused_; }
  // Those that it has of the budget.
  size_t taken() const { return taken_; }
  // Returns the memory to the budget.
  void Free();

 private:
  bool Refuse();
  // As Add, for bytes that are in memory and get no further copy.
  bool Count(size_t bytes);
  bool Reserve(size_t bytes) {
    return budget_->headroom_.Grow(&copies_, Headroom::Rank::kRequests, budget_->copies_ * bytes);
  }

  BodyBudget* budget_;
  std::shared_ptr<BodyBudget::Waiter> waiter_;
  Headroom::Reservation copies_;
  size_t bytes_ = 0;
  size_t taken_ = 0;
  bool whole_ = false;   // The whole body is reserved.
  bool larger_ = false;  // Larger than the budget; see TakeForResponse.
  bool refused_ = false;
};

inline constexpr char kTooManyBodies[] = "overload: too many large requests at once; try again later";

}  // namespace dynamo

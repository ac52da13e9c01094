// Lets the large calls of one shard's clients begin at the Pace, their tenants taking turns. Refuses no call.
#pragma once

#include <memory>

#include "node/api/usage/pace.h"
#include "node/core/fairness/fair_queue.h"
#include "node/env/clock.h"

namespace dynamo::usage {

// Single-threaded. Outlives its turns and the coroutines that wait.
class LargeCalls {
 public:
  // Of a client's request. It then goes on in any case, with most of its time left.
  static constexpr Duration kWaitMax = std::chrono::seconds(1);

  // A large call is in progress for as long as this exists.
  class Turn {
   public:
    explicit Turn(LargeCalls* calls);
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    TimePoint began() const { return began_; }

   private:
    LargeCalls* calls_;
    TimePoint began_;
  };

  // The pointers outlive this.
  LargeCalls(Scope* scope, Clock* clock) : scope_(scope), clock_(clock) {}

  bool IsLarge(const Pace::Call& call) const { return pace_.IsLarge(call); }
  Async<std::unique_ptr<Turn>> Await(Pace::Call call, Duration wait_max);
  void OnAnswered(const Pace::Call& call, const Pace::Answer& answer, TimePoint now) {
    pace_.OnAnswered(call, answer, now);
  }

 private:
  class Waiter;
  void WakeFirst();

  Scope* scope_;
  Clock* clock_;
  Pace pace_;
  FairQueue<Event*> waiting_;
};

}  // namespace dynamo::usage

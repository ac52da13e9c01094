// Decides what follows each answer to a batch: a repetition, a bisection, or the end of its attempts. It has no I/O.
#pragma once

#include <vector>

#include "common/base/backoff.h"
#include "tools/dynamoctl/triggers/events.h"

namespace dynamo::ctl {

// As in Lambda's event source mappings.
struct RetryRules {
  static constexpr int kNoLimit = -1;

  int retry_attempts_max = kNoLimit;
  int record_age_seconds_max = kNoLimit;
  bool bisects = false;
};

// Each record ends as delivered or as given up, once. No record is sent before an earlier one has ended, except with
// it.
class BatchDelivery {
 public:
  struct Step {
    EventBatch delivered = {}, given_up = {};
    Duration pause{0};  // Before the next request.
  };

  BatchDelivery(EventBatch batch, RetryRules rules) : rules_(rules) { Push(std::move(batch)); }

  bool done() const { return parts_.empty(); }
  // These three need a batch that is not done.
  const EventBatch& next() const { return parts_.back(); }
  // Gives up the first records of `next` that are too old.
  EventBatch TakeExpired(WallMicros now);
  // `verdict`: on `next`.
  Step OnVerdict(const Verdict& verdict);

 private:
  void Push(EventBatch part);
  // The part that follows has had no attempt yet.
  EventBatch Pop();
  // False: `next` has one record.
  bool Bisect();
  Step OnFailure(std::vector<size_t> named);

  RetryRules rules_;
  std::vector<EventBatch> parts_;  // The next one is last. None is empty.
  int retries_ = 0;
  Backoff pauses_{std::chrono::milliseconds(100), std::chrono::seconds(5)};
};

}  // namespace dynamo::ctl

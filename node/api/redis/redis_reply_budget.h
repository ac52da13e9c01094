// Counts the replies that a Redis client has not been sent yet against the node's memory for responses.
#pragma once

#include <fmt/format.h>

#include <optional>

#include "common/base/result.h"
#include "node/api/net/body_budget.h"

namespace dynamo {

class RedisReplyBudget {
 public:
  // A session sends its replies once they have so many bytes.
  static constexpr size_t kBytesAtATime = 256u << 10;

  // `budget` outlives this; nullptr: no limit.
  explicit RedisReplyBudget(BodyBudget* budget) : budget_(budget), room_(budget) {}

  // A single value may be larger than the whole budget. kTooLarge: the replies exceed the budget together.
  // kOverloaded: other clients have the memory.
  Status Take(size_t bytes) {
    if (bytes <= kUncounted) return {};
    if (refusal_) return Fail(*refusal_);
    if (budget_ != nullptr && bytes_ > kBytesAtATime && bytes_ + bytes > budget_->bytes_max()) {
      refusal_ = Error{Errc::kTooLarge, fmt::format("the reply would exceed the limit of {} bytes, which follows from "
                                                    "memory-budget-bytes: ask for less",
                                                    budget_->bytes_max())};
    } else if (!room_.TakeForResponse(bytes)) {
      refusal_ = Error{Errc::kOverloaded, kTooManyBodies};
    } else {
      bytes_ += bytes;
      return {};
    }
    room_.Resize(bytes_);
    return Fail(*refusal_);
  }

  // The error of the last Take; commands that can return much should not begin then.
  const std::optional<Error>& refusal() const { return refusal_; }
  // The next command of a pipeline gets its own chance.
  void ForgetRefusal() { refusal_.reset(); }
  size_t bytes() const { return bytes_; }

  // The replies have been sent.
  void Reset() {
    room_.Free();
    bytes_ = 0;
    refusal_.reset();
  }

 private:
  // A reply that is shorter than the error for it.
  static constexpr size_t kUncounted = 64;

  BodyBudget* budget_;
  BodyReservation room_;
  size_t bytes_ = 0;
  std::optional<Error> refusal_;
};

}  // namespace dynamo

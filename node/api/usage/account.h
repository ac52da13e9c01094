// Charges the requests of one client to its user.
#pragma once

#include <string>
#include <string_view>

#include "node/api/usage/meter.h"

namespace dynamo::usage {

class Account {
 public:
  // `meter` outlives this.
  explicit Account(Meter* meter) : meter_(meter) {}

  // Empty: none.
  void SetUser(std::string_view user) { user_ = user; }

  // A request that has begun.
  struct Call {
    std::string_view operation;  // A literal.
    bool writes = false;
    Target target;
    TimePoint began = {};
  };
  Call Begin(std::string_view operation, bool writes, Target target) const {
    return {operation, writes, std::move(target), meter_->Now()};
  }
  void End(const Call& call, Outcome outcome, uint64_t bytes = 0, double units = 0) const {
    meter_->Record(user_, call.operation, call.target,
                   {call.writes, outcome, bytes, units, meter_->Now() - call.began});
  }

 private:
  Meter* meter_;
  std::string user_;
};

}  // namespace dynamo::usage

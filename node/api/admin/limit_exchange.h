// Brings the reports of this node's rate limits to their keepers, and their answers back.
#pragma once

#include "node/api/usage/rate_limits.h"
#include "node/env/clock.h"
#include "node/env/handler/admin_handler.h"

namespace dynamo {

// Use it on the thread of shard 0 only.
class LimitExchange {
 public:
  // Of an AdminCall. It has no slash, and so /nodes/ of no release can name it.
  static constexpr char kTarget[] = "limit-reports";

  // All outlive it, and it outlives the coroutines of `scope`.
  LimitExchange(usage::RateLimits* limits, AdminHandler* handler, Scope* scope, const Clock* clock)
      : limits_(limits), handler_(handler), scope_(scope), clock_(clock) {}

  // Call it every usage::kReportEvery, and when the limits ask for it.
  void Report();

 private:
  Async<> Send(NodeId keeper, Bytes reports);

  usage::RateLimits* limits_;
  AdminHandler* handler_;
  Scope* scope_;
  const Clock* clock_;
};

}  // namespace dynamo

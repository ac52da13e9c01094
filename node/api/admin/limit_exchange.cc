#include "node/api/admin/limit_exchange.h"

#include <utility>
#include <vector>

namespace dynamo {

void LimitExchange::Report() {
  const auto topology = handler_->CurrentTopology();
  if (!topology) return;
  const TimePoint now = clock_->Now();
  std::vector<NodeId> keepers;
  for (const NodeInfo& node : handler_->Members()) {
    if (node.liveness != Liveness::kDead && topology->StatusOf(node.id) == MembershipStatus::kMember)
      keepers.push_back(node.id);
  }
  if (keepers.empty()) return;
  for (auto& [keeper, reports] : limits_->TakeReports(keepers, now)) scope_->Spawn(Send(keeper, std::move(reports)));
}

// A report is never repeated, since it may have been counted. The allowance has held the node to its share anyway.
Async<> LimitExchange::Send(NodeId keeper, Bytes reports) {
  AdminCall call{"PUT", kTarget, std::move(reports)};
  const auto replies = co_await handler_->CallMembers(std::vector(1, keeper), std::move(call));
  const Result<AdminReply>& reply = replies.front();
  if (!reply) co_return;
  // A malformed answer counts as a lost one.
  static_cast<void>(limits_->OnAnswer(reply->body, clock_->Now()));
}

}  // namespace dynamo

#include "node/api/usage/account.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/error_phrases.h"
#include "common/base/hash.h"
#include "node/core/version/ordered_bucket.h"

namespace dynamo::usage {
namespace {

// A twentieth of a minute.
constexpr double kBurstSeconds = 3;

Limit LimitOf(const User& user, uint64_t UserLimits::* which) {
  const uint64_t per_second = user.limits.*which;
  if (per_second == 0) return {};
  return {HashOf(user.name, which == &UserLimits::bytes_per_second ? 1 : 0).low,
          {static_cast<double>(per_second), kBurstSeconds},
          kBurstSeconds};
}

}  // namespace

Status Account::Admit(const User* user, ClientRequest request) {
  waited_ = {};
  if (user == nullptr) return {};
  user_ = user->name;
  bytes_limit_ = LimitOf(*user, &UserLimits::bytes_per_second);
  const Limit requests_limit = LimitOf(*user, &UserLimits::requests_per_second);
  if (!requests_limit && !bytes_limit_) return {};
  const TimePoint now = meter_->Now();
  const auto admit = [&](const Limit& limit, const char* what) -> Status {
    if (limits_->Admit(limit, now, request.follows == ClientRequest::Follows::kAdmitted)) return {};
    return Fail({Errc::kOverloaded,
                 fmt::format("overload: user {}{}{:.0f} {}{}", user_, phrase::kExceedsLimit, limit.rate.per_second,
                             what, phrase::kPerSecondTryLater),
                 Effect::kNone});
  };
  if (request.follows == ClientRequest::Follows::kRefused && !admitted_) {
    limits_->CountRefusal();
  } else {
    admitted_ = admit(requests_limit, "requests").and_then([&] { return admit(bytes_limit_, "bytes"); });
  }
  if (admitted_) {
    limits_->Spend(requests_limit, static_cast<double>(request.count));
  } else {
    meter_->RecordRefusal(user_, request.writes);
  }
  return admitted_;
}

Account::Call Account::Begin(std::string_view operation, bool writes, Target target, uint64_t bytes) const {
  if (bytes_limit_) limits_->Spend(bytes_limit_, static_cast<double>(bytes));
  const Trace& trace = scope_->trace() =
      Trace::Measured(target.kind == kTable ? TenantOf(kTablesType, target.name) : TenantOf(target.name, target.part));
  const bool is_large = large_calls_->IsLarge({trace.tenant, operation, bytes});
  return {operation, writes, std::move(target), meter_->Now(), bytes, trace.times, trace.tenant, is_large};
}

Async<> Account::AwaitTurn(Call* call, TimePoint deadline) {
  const TimePoint now = meter_->Now();
  const Duration wait_max = std::min<Duration>((deadline - now) / 2, LargeCalls::kWaitMax - waited_);
  call->turn = co_await large_calls_->Await({call->tenant, call->operation, call->paid_bytes}, wait_max);
  waited_ += call->turn->began() - now;
}

void Account::End(const Call& call, Outcome outcome, uint64_t bytes, double units) const {
  static const PhaseTimes kUnmeasured;
  const PhaseTimes& times = call.times != nullptr ? *call.times : kUnmeasured;
  scope_->trace() = {};
  if (bytes_limit_) limits_->Spend(bytes_limit_, static_cast<double>(bytes) - static_cast<double>(call.paid_bytes));
  const TimePoint now = meter_->Now();
  if (outcome == Outcome::kAnswered) {
    const Duration took = now - (call.turn ? call.turn->began() : call.began);
    large_calls_->OnAnswered({call.tenant, call.operation, call.paid_bytes},
                             {bytes, took, times.Of(Phase::kLock), times.Of(Phase::kRun)}, now);
  }
  meter_->Record(user_, call.operation, call.target, {call.writes, outcome, bytes, units, now - call.began}, times);
}

}  // namespace dynamo::usage

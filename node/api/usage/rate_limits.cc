#include "node/api/usage/rate_limits.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "common/base/hash.h"

namespace dynamo::usage {
namespace {

constexpr uint8_t kFormat = 1;

void WriteNumbers(uint64_t id, std::initializer_list<double> numbers, Bytes* message) {
  ByteWriter out(message);
  if (message->empty()) out.U8(kFormat);
  out.U64(id);
  for (const double number : numbers) out.U64(std::bit_cast<uint64_t>(number));
}

double ReadNumber(ByteReader& in) {
  constexpr double kLargest = 1e30;
  const auto number = std::bit_cast<double>(in.U64());
  if (std::isnan(number) || std::abs(number) > kLargest) in.Invalidate();
  return number;
}

// By rendezvous hashing, so that few limits move when a member comes or goes.
NodeId KeeperOf(uint64_t id, std::span<const NodeId> members) {
  return *std::ranges::max_element(members, {},
                                   [id](NodeId member) { return HashOf(ToBytes({id, member.value})).low; });
}

Error Malformed() { return {Errc::kCorrupt, "a message about rate limits is malformed"}; }

}  // namespace

RateLimits::RateLimits(Metrics* metrics, std::function<void()> report_soon)
    : refusals_(&metrics->counter("dynamo_limit_refusals_total",
                                  "Number of requests refused by the limit of a user or the throughput of a table")),
      report_soon_(std::move(report_soon)) {}

bool RateLimits::Admit(const Limit& limit, TimePoint now, bool may_overdraw) {
  if (!limit) return true;
  const std::lock_guard lock(mutex_);
  Allowance& allowance =
      allowances_.try_emplace(limit.id, limit.first_seconds * limit.rate.per_second, now).first->second;
  if (allowance.Admit(limit.rate, members_, now, may_overdraw)) return true;
  CountRefusal();
  return false;
}

void RateLimits::Spend(const Limit& limit, double amount) {
  if (!limit || amount == 0) return;
  std::unique_lock lock(mutex_);
  const auto allowance = allowances_.find(limit.id);
  if (allowance == allowances_.end()) return;
  allowance->second.Spend(amount);
  if (!allowance->second.IsReportDue(members_) || std::exchange(report_is_asked_for_, true)) return;
  lock.unlock();
  report_soon_();
}

std::map<NodeId, Bytes> RateLimits::TakeReports(std::span<const NodeId> members, TimePoint now) {
  // A request may end, and then spend, so long after it was admitted.
  constexpr Duration kRequestMax = std::chrono::minutes(1);
  const std::lock_guard lock(mutex_);
  members_ = members.size();
  report_is_asked_for_ = false;
  std::map<NodeId, Bytes> messages;
  for (auto& [id, allowance] : allowances_) {
    if (const std::optional<SpendingReport> report = allowance.TakeReport(now)) {
      WriteNumbers(
          id, {report->rate.per_second, report->rate.burst_seconds, report->level, report->spent, report->attempts},
          &messages[KeeperOf(id, members)]);
    }
  }
  std::erase_if(allowances_, [&](const auto& each) { return each.second.IsFull(now - kRequestMax); });
  std::erase_if(ledgers_, [now](const auto& each) { return each.second.IsFull(now); });
  return messages;
}

Result<Bytes> RateLimits::Answer(std::string_view reports, TimePoint now) {
  ByteReader in(reports);
  if (in.U8() != kFormat) return Fail(Malformed());
  const std::lock_guard lock(mutex_);
  Bytes answer;
  while (!in.at_end()) {
    const uint64_t id = in.U64();
    const SpendingReport report{{ReadNumber(in), ReadNumber(in)}, ReadNumber(in), ReadNumber(in), ReadNumber(in)};
    if (!in.ok() || report.rate.per_second <= 0 || report.rate.burst_seconds <= 0) return Fail(Malformed());
    const Allotment allotment = ledgers_[id].OnReport(report, now);
    WriteNumbers(id, {allotment.level, allotment.demand}, &answer);
  }
  return answer;
}

Status RateLimits::OnAnswer(std::string_view answer, TimePoint now) {
  ByteReader in(answer);
  if (in.U8() != kFormat) return Fail(Malformed());
  const std::lock_guard lock(mutex_);
  while (!in.at_end()) {
    const auto allowance = allowances_.find(in.U64());
    const Allotment allotment{ReadNumber(in), ReadNumber(in)};
    if (!in.ok()) return Fail(Malformed());
    if (allowance != allowances_.end()) allowance->second.OnAllotment(allotment, now);
  }
  return {};
}

}  // namespace dynamo::usage

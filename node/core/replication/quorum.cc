#include "node/core/replication/quorum.h"

#include <algorithm>
#include <initializer_list>

#include "common/base/check.h"

namespace dynamo {
namespace {

struct Asked {
  QuorumShortfall::Which which;
  uint32_t want;
};

std::string Describe(const Asked& asked) {
  return std::string(Name(asked.which)) + " is " + std::to_string(asked.want);
}

Status CheckAtMost(uint32_t n, std::initializer_list<Asked> all) {
  for (const Asked& asked : all) {
    if (asked.want <= n) continue;
    return Fail(NViolationError(n, Describe(asked) + ", but n_val is only " + std::to_string(n)));
  }
  return {};
}

Status CheckAtLeastOne(uint32_t n, const Asked& required) {
  if (n < 1) return Fail(Errc::kInvalidArgument, "n_val is 0, but must be at least 1");
  if (required.want < 1) return Fail(Errc::kInvalidArgument, Describe(required) + ", but must be at least 1");
  return {};
}

}  // namespace

uint32_t Resolve(QuorumValue value, QuorumValue fallback, uint32_t n) {
  if (value.is_default()) value = fallback.is_default() ? QuorumValue::Quorum() : fallback;
  switch (value.kind) {
    case QuorumValue::Kind::kNumber: return value.number;
    case QuorumValue::Kind::kOne: return 1;
    case QuorumValue::Kind::kAll: return n;
    case QuorumValue::Kind::kQuorum:
    case QuorumValue::Kind::kDefault: break;
  }
  return n / 2 + 1;
}

Status Validate(const ReadQuorum& quorum) {
  using Which = QuorumShortfall::Which;
  const Asked r{Which::kR, quorum.r};
  if (Status status = CheckAtLeastOne(quorum.n, r); !status) return status;
  return CheckAtMost(quorum.n, {r, {Which::kPR, quorum.pr}, {Which::kNodeConfirms, quorum.node_confirms}});
}

Status Validate(const WriteQuorum& quorum) {
  using Which = QuorumShortfall::Which;
  const Asked w{Which::kW, quorum.w};
  if (Status status = CheckAtLeastOne(quorum.n, w); !status) return status;
  return CheckAtMost(
      quorum.n, {w, {Which::kPW, quorum.pw}, {Which::kDW, quorum.dw}, {Which::kNodeConfirms, quorum.node_confirms}});
}

std::string_view Name(QuorumShortfall::Which which) {
  switch (which) {
    case QuorumShortfall::Which::kR: return "r";
    case QuorumShortfall::Which::kPR: return "pr";
    case QuorumShortfall::Which::kW: return "w";
    case QuorumShortfall::Which::kPW: return "pw";
    case QuorumShortfall::Which::kDW: return "dw";
    case QuorumShortfall::Which::kNodeConfirms: return "node_confirms";
  }
  DYNAMO_CHECK(false);
}

std::optional<QuorumShortfall> FirstShortfall(std::span<const QuorumRequirement> requirements) {
  auto at = std::ranges::find_if(requirements, &QuorumRequirement::out_of_reach);
  if (at == requirements.end()) at = std::ranges::find_if_not(requirements, &QuorumRequirement::met);
  if (at == requirements.end()) return std::nullopt;
  return at->count;
}

void WriteTally::OnAsked(bool primary) {
  ++asked_;
  asked_primary_ += primary;
}

void WriteTally::Answered(bool primary) {
  DYNAMO_CHECK(asked_ >= 1 && asked_primary_ >= primary);
  --asked_;
  asked_primary_ -= primary;
}

void WriteTally::OnStored(bool primary, bool durable) {
  Answered(primary);
  ++stored_;
  stored_primary_ += primary;
  durable_ += durable;
}

void WriteTally::OnFailed(bool primary) { Answered(primary); }

std::array<QuorumRequirement, 4> WriteTally::Requirements() const {
  using Which = QuorumShortfall::Which;
  const uint32_t primaries = stored_primary_ + asked_primary_;
  const uint32_t all = stored_ + asked_;
  return {{{{Which::kW, quorum_.w, stored_}, all},
           {{Which::kPW, quorum_.pw, stored_primary_}, primaries},
           {{Which::kDW, quorum_.dw, durable_}, durable_ + asked_},
           {{Which::kNodeConfirms, quorum_.node_confirms, stored_}, all}}};
}

Verdict WriteTally::verdict() const {
  const auto requirements = Requirements();
  if (std::ranges::all_of(requirements, &QuorumRequirement::met)) {
    const bool waits = prefers_primaries_ && asked_primary_ > 0 && stored_primary_ < quorum_.w;
    return waits ? Verdict::kUndecided : Verdict::kMet;
  }
  const bool lost = std::ranges::any_of(requirements, &QuorumRequirement::out_of_reach);
  return lost ? Verdict::kUnreachable : Verdict::kUndecided;
}

std::optional<QuorumShortfall> WriteTally::shortfall() const { return FirstShortfall(Requirements()); }

}  // namespace dynamo

#include "node/service/quorum/quorum_errors.h"

#include <fmt/format.h>

#include "node/core/values/key_text.h"

namespace dynamo {

Error QuorumUnmet(const std::optional<QuorumShortfall>& shortfall, const ObjectKey& key, Effect effect) {
  return {Errc::kQuorumUnmet, fmt::format("too few replicas of {} answered", ToString(key)), effect,
          shortfall.value_or(QuorumShortfall{})};
}

Error QuorumRefused(const std::optional<QuorumShortfall>& shortfall, const ObjectKey& key, const Error& why) {
  Error error = QuorumUnmet(shortfall, key, Effect::kPossible);
  error.message += fmt::format(" ({})", why.message);
  return error;
}

Error QuorumOutOfReach(const QuorumShortfall& shortfall, uint32_t n, const ObjectKey& key) {
  if (shortfall.want <= n) return QuorumUnmet(shortfall, key, Effect::kUnstated);
  return {Errc::kQuorumUnmet,
          fmt::format("a cluster of {} node{} cannot give {}={}: ask for 'quorum' or 'all', or add nodes", n,
                      n == 1 ? "" : "s", Name(shortfall.which), shortfall.want),
          Effect::kUnstated, shortfall};
}

Error OwnStateUnreadable(const Error& why) {
  return {Errc::kUnavailable, "this node cannot read its own state of the key: " + why.message};
}

Error DamagedOnAllOwners(const ObjectKey& key) {
  return {Errc::kCorrupt,
          fmt::format("{} is damaged, and no owner has a whole copy: delete it, and restore it from a backup",
                      ToString(key))};
}

Error NotTheBucketsN(uint32_t n) { return NViolationError(n, "a read may lower N, down to 1; nothing may raise it"); }

Error QuorumTimeout(const std::optional<QuorumShortfall>& shortfall, const ObjectKey& key, Effect effect) {
  const QuorumShortfall s = shortfall.value_or(QuorumShortfall{});
  return {Errc::kTimeout,
          fmt::format("{} of {} ({}) answered for {} in time", s.got, s.want, Name(s.which), ToString(key)), effect};
}

Error TimeoutBeforeWrite(std::string_view why) { return {Errc::kTimeout, std::string(why), Effect::kNone}; }

Error OfForwardedWrite(Error error) {
  if (error.code == Errc::kTimeout && error.effect == Effect::kUnstated) error.effect = Effect::kPossible;
  return error;
}

}  // namespace dynamo

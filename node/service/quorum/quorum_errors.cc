#include "node/service/quorum/quorum_errors.h"

#include <fmt/format.h>

#include "node/core/values/key_text.h"

namespace dynamo {

namespace {

constexpr std::string_view kMayTakeEffect = "; the write may still take effect";
constexpr std::string_view kNothingWritten = "; nothing was written";

std::string_view Words(Effect effect) { return effect == Effect::kPossible ? kMayTakeEffect : ""; }

}  // namespace

Error QuorumUnmet(const std::optional<QuorumShortfall>& shortfall, const ObjectKey& key, Effect effect) {
  const QuorumShortfall s = shortfall.value_or(QuorumShortfall{});
  return {Errc::kQuorumUnmet,
          fmt::format("{} too few replicas of {} answered{}", RiakTerm(s), ToString(key), Words(effect))};
}

Error QuorumRefused(const std::optional<QuorumShortfall>& shortfall, const ObjectKey& key, const Error& why) {
  Error error = QuorumUnmet(shortfall, key, Effect::kNone);
  error.message += fmt::format(" ({}){}", why.message, kMayTakeEffect);
  return error;
}

Error QuorumOutOfReach(const QuorumShortfall& shortfall, uint32_t n, const ObjectKey& key) {
  if (shortfall.want <= n) return QuorumUnmet(shortfall, key, Effect::kNone);
  return {Errc::kQuorumUnmet,
          fmt::format("{} a cluster of {} node{} cannot give {}={}: ask for 'quorum' or 'all', or add nodes",
                      RiakTerm(shortfall), n, n == 1 ? "" : "s", Name(shortfall.which), shortfall.want)};
}

Error OwnStateUnreadable(const Error& why) {
  return {Errc::kUnavailable, "this node cannot read its own state of the key: " + why.message};
}

Error DamagedOnAllOwners(const ObjectKey& key) {
  return {Errc::kCorrupt,
          fmt::format("{} is damaged, and no owner has a whole copy: delete it, and restore it from a backup",
                      ToString(key))};
}

Error NViolation(uint32_t n) {
  return {Errc::kInvalidArgument, NValViolation(n) + " a read may lower N, down to 1; nothing may raise it"};
}

Error QuorumTimeout(const std::optional<QuorumShortfall>& shortfall, const ObjectKey& key, Effect effect) {
  const QuorumShortfall s = shortfall.value_or(QuorumShortfall{});
  return {Errc::kTimeout, fmt::format("timeout: {} of {} ({}) answered for {} in time{}", s.got, s.want, Name(s.which),
                                      ToString(key), Words(effect))};
}

Error TimeoutBeforeWrite(std::string_view why) {
  return {Errc::kTimeout, fmt::format("timeout: {}{}", why, kNothingWritten)};
}

Error OfForwardedWrite(Error error) {
  const bool names_effect = error.message.ends_with(kMayTakeEffect) || error.message.ends_with(kNothingWritten);
  if (error.code == Errc::kTimeout && !names_effect) error.message += kMayTakeEffect;
  return error;
}

}  // namespace dynamo

#include "node/core/replication/hint.h"

#include <algorithm>
#include <utility>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/values/encoded_value.h"
#include "node/core/version/object.h"

namespace dynamo {
namespace {

bool Covers(const Bytes& a, const Bytes& b) {
  if (IsCrdt(a) && IsCrdt(b)) return IncludesOperation(a, b);
  const auto newer = DecodeValueHeader(a);
  const auto older = DecodeValueHeader(b);
  return newer && older && Dominates(*newer, *older);
}

}  // namespace

HintAdmission AdmitHint(NodeId owner, const Bytes& object, const std::vector<Hint>& existing) {
  const Hash128 digest = DigestOf(object);
  HintAdmission admission;
  for (const Hint& hint : existing) {
    if (hint.owner != owner) continue;
    if (hint.digest == digest || Covers(hint.object, object)) return {.needed = false, .superseded = {}};
    if (Covers(object, hint.object)) admission.superseded.push_back(&hint);
  }
  return admission;
}

std::vector<const Hint*> HintsDelivered(NodeId owner, const Hash128& digest, const std::vector<Hint>& existing) {
  std::vector<const Hint*> delivered;
  for (const Hint& hint : existing) {
    if (hint.owner == owner && hint.digest == digest) delivered.push_back(&hint);
  }
  return delivered;
}

HintRoute RouteHint(NodeId owner, const HintedKey& key, const std::function<bool(NodeId)>& takes_writes,
                    NodeId leaving) {
  // Nothing if too few nodes are up.
  const auto without_this_node = [&]() -> HintRoute {
    if (!leaving) return {};
    ReplicaPlan plan =
        PlanReplicas(key.list, /*sloppy=*/true, [&](NodeId node) { return node != leaving && takes_writes(node); });
    return plan.without_fallback.empty() ? HintRoute{std::move(plan.targets), {}} : HintRoute{};
  };
  HintRoute route;
  const bool owns = key.list.Owns(owner);
  if (owns || std::ranges::find(key.pending, owner) != key.pending.end()) {
    if (!takes_writes(owner)) return without_this_node();
    route.to.push_back({owner, {}});
    if (!owns) return route;
  }
  std::vector<NodeId> others = key.pending;  // They get everything that owners get.
  if (!owns) others.insert(others.begin(), key.list.owners.begin(), key.list.owners.end());
  if (owns && key.n_has_changed) {
    for (const NodeId node : key.list.owners) {
      if (node != owner && takes_writes(node)) route.to.push_back({node, {}});
    }
  }
  for (const NodeId node : others) {
    if (takes_writes(node)) {
      route.to.push_back({node, {}});
    } else if (leaving) {
      return without_this_node();
    } else {
      route.keep_for.push_back(node);
    }
  }
  return route;
}

}  // namespace dynamo

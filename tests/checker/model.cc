#include "tests/checker/model.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

namespace dynamo::checker {
namespace {

// A ring on which the walk from partition 0 meets the nodes in order.
PreferenceList WalkOf(const Scope& scope, const std::vector<NodeId>& order) {
  Topology topology;
  topology.partitions = 8;
  std::vector<NodeId> tokens;
  tokens.reserve(topology.partitions);
  for (size_t i = 0; i < topology.partitions; ++i) tokens.push_back(order[i % order.size()]);
  for (int number = 1; number <= scope.nodes; ++number) {
    const NodeId id{static_cast<uint64_t>(number)};
    topology.members.push_back({.id = id, .name = ToString(id), .zone = "zone"});
  }
  topology.current = TokenMap(std::move(tokens));
  return WalkRing(topology, 0, static_cast<uint32_t>(scope.n));
}

bool ByOwner(const ReplicaTarget& a, const ReplicaTarget& b) {
  return std::tie(a.node, a.fallback_for) < std::tie(b.node, b.fallback_for);
}

}  // namespace

Model::Model(const Scope& scope, Rules rules) : scope_(scope), rules_(rules), objects_(scope.n) { MakePlans(); }

// The walk may meet owners and fallbacks in any order. The result then holds for every ring, and nodes can be
// renamed.
void Model::MakePlans() {
  std::vector<NodeId> order(static_cast<size_t>(scope_.nodes));
  for (size_t i = 0; i < order.size(); ++i) order[i] = NodeId{i + 1};
  const auto fallbacks = order.begin() + scope_.n;
  std::vector<std::pair<PreferenceList, bool>> lists;
  do {
    do {
      lists.emplace_back(WalkOf(scope_, order), true);
    } while (std::next_permutation(fallbacks, order.end()));
  } while (std::next_permutation(order.begin(), fallbacks));

  for (NodeNo coordinator = 1; coordinator <= scope_.nodes; ++coordinator) {
    for (uint8_t unavailable = 0; unavailable < Bit(scope_.nodes + 1); ++unavailable) {
      if (HasBit(unavailable, coordinator)) continue;
      for (const auto& [list, sloppy] : lists) {
        const auto is_up = [unavailable](NodeId node) { return !HasBit(unavailable, static_cast<int>(node.value)); };
        Plan plan{coordinator, unavailable, WithOwnRole(PlanReplicas(list, sloppy, is_up), NodeId{coordinator}), {}};
        ReplicaPlan& replicas = plan.replicas.plan;
        if (!plan.replicas.self || replicas.targets.size() + replicas.fallbacks.size() < 2) continue;
        // An owner that considers another node down behaves as if its messages were lost.
        if (IsOwner(coordinator) && unavailable != 0 && replicas.without_fallback.empty()) continue;
        std::ranges::sort(replicas.targets, ByOwner);
        std::ranges::sort(replicas.without_fallback);
        plan.local = LocalWriteOf(plan.replicas);
        const bool known = std::ranges::any_of(plans_, [&plan](const Plan& other) {
          return other.coordinator == plan.coordinator && other.unavailable == plan.unavailable &&
                 other.replicas.plan.targets == plan.replicas.plan.targets &&
                 other.replicas.plan.without_fallback == plan.replicas.plan.without_fallback &&
                 other.replicas.plan.fallbacks == plan.replicas.plan.fallbacks;
        });
        if (!known) plans_.push_back(std::move(plan));
      }
    }
  }
}

bool Model::Believable(const Plan& plan, const State& state) const {
  if (!state.up(plan.coordinator)) return false;
  int suspects = 0;
  for (NodeNo node = 1; node <= scope_.nodes; ++node) suspects += HasBit(plan.unavailable, node) && state.up(node);
  return suspects <= scope_.suspects;
}

std::string Model::PlanText(const Plan& plan) const {
  std::string text = NameOf(plan.coordinator);
  if (plan.replicas.self_is_fallback_for)
    text += " (for " + NameOf(static_cast<NodeNo>(plan.replicas.self_is_fallback_for.value)) + ")";
  bool took_any = false;
  for (NodeNo node = 1; node <= scope_.nodes; ++node) {
    if (!HasBit(plan.unavailable, node)) continue;
    text += (took_any ? " and " : ", which takes ") + NameOf(node);
    took_any = true;
  }
  return text + (took_any ? " for down," : "");
}

State Model::Initial() const {
  State state{};
  state.puts = static_cast<uint8_t>(scope_.writes);
  state.deletes = static_cast<uint8_t>(scope_.deletes);
  state.reads = static_cast<uint8_t>(scope_.reads);
  state.crashes = static_cast<uint8_t>(scope_.crashes);
  state.losses = static_cast<uint8_t>(scope_.losses);
  state.duplicates = static_cast<uint8_t>(scope_.duplicates);
  state.read_errors = static_cast<uint8_t>(scope_.read_errors);
  return state;
}

void Model::Take(const State& taken, const Text& text) {
  State next = taken;
  ForgetFinishedOps(&next);
  const std::string before = text_;
  if (with_text_) text_ += (before.empty() ? "" : "; ") + text();
  if (next.broken != Property::kNone || MessageCount(next) <= scope_.outstanding) {
    steps_->push_back({next, text_});
  } else {
    Deliveries(next);
  }
  text_ = before;
}

void Model::Steps(const State& state, bool with_text, std::vector<Step>* steps) {
  steps_ = steps;
  with_text_ = with_text;
  steps->clear();
  Syncs(state);
  Deliveries(state);
  HalfwayPuts(state);
  Puts(state);
  Reads(state);
  Handoffs(state);
  Faults(state);
}

}  // namespace dynamo::checker

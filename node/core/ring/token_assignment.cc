#include "node/core/ring/token_assignment.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <optional>

#include "common/base/rng.h"
#include "node/core/ring/relayout.h"
#include "node/core/ring/ring_layout.h"
#include "node/core/ring/token_counts.h"

namespace dynamo {
namespace {

// A fixed seed: the same arguments give the same map on every node.
constexpr uint64_t kSeed = 0x64796e616d6f;
constexpr uint32_t kSwapsMax = 4000;
constexpr uint32_t kTriedTokens = 2048;

// The members that get tokens, sorted by id, and their shares.
struct Plan {
  std::vector<Member> members;
  std::vector<std::string> zones;  // Sorted.
  LayoutRules rules;
  std::vector<uint32_t> today;   // Token -> node, or kNoNode.
  std::vector<uint32_t> counts;  // Node -> tokens.
  CountRange range;              // Alternatives to `counts` if they move less data.
};

std::vector<uint32_t> NodesOf(const TokenMap& map, uint32_t partitions, const std::vector<Member>& members) {
  std::vector<uint32_t> nodes(partitions, kNoNode);
  for (uint32_t token = 0; token < map.partitions(); ++token) {
    const auto found = std::lower_bound(members.begin(), members.end(), map.owner(token),
                                        [](const Member& member, NodeId id) { return member.id < id; });
    if (found != members.end() && found->id == map.owner(token)) {
      nodes[token] = static_cast<uint32_t>(found - members.begin());
    }
  }
  return nodes;
}

std::vector<TokenShare> NodeShares(const Plan& plan, const std::map<NodeId, double>& ideal) {
  std::vector<TokenShare> nodes;
  nodes.reserve(plan.members.size());
  const uint32_t apart_max = static_cast<uint32_t>(plan.today.size()) / plan.rules.window;
  for (const Member& member : plan.members) {
    nodes.push_back({.ideal = ideal.at(member.id), .today = 0, .slack = 1, .soft_max = apart_max});
  }
  for (uint32_t owner : plan.today) {
    if (owner != kNoNode) ++nodes[owner].today;
  }
  return nodes;
}

// First divides the ring between the zones, then each zone's part between its nodes.
std::vector<uint32_t> CountTokens(const Plan& plan, const std::map<NodeId, double>& ideal) {
  const std::vector<TokenShare> nodes = NodeShares(plan, ideal);
  std::vector<std::vector<TokenShare>> inside(plan.rules.zones);
  for (size_t node = 0; node < nodes.size(); ++node) inside[plan.rules.zone_of[node]].push_back(nodes[node]);
  std::vector<TokenShare> zones;
  zones.reserve(inside.size());
  for (const std::vector<TokenShare>& nodes_inside : inside) {
    TokenShare zone = SumOf(nodes_inside);
    if (plan.rules.spread == plan.rules.window) zone.soft_max = std::min(zone.soft_max, nodes.front().soft_max);
    zones.push_back(zone);
  }
  const std::vector<uint32_t> zone_counts = RoundShares(zones, static_cast<uint32_t>(plan.today.size()));

  std::vector<std::vector<uint32_t>> counts_inside;
  counts_inside.reserve(zones.size());
  for (uint32_t zone = 0; zone < zones.size(); ++zone) {
    counts_inside.push_back(RoundShares(inside[zone], zone_counts[zone]));
  }
  std::vector<uint32_t> counts;
  counts.reserve(nodes.size());
  std::vector<size_t> next(zones.size());
  for (uint32_t zone : plan.rules.zone_of) counts.push_back(counts_inside[zone][next[zone]++]);
  return counts;
}

// A node may have one token more or less if its count remains the floor or the ceiling of its ideal share.
CountRange RangeOf(const Plan& plan, const std::map<NodeId, double>& ideal) {
  CountRange range;
  for (size_t node = 0; node < plan.members.size(); ++node) {
    const double share = ideal.at(plan.members[node].id);
    const uint32_t count = plan.counts[node];
    range.low.push_back(std::min(count, std::max(1u, Floor(share))));
    range.high.push_back(std::max(count, Ceiling(share)));
  }
  return range;
}

Plan MakePlan(const std::vector<Member>& members, uint32_t partitions, uint32_t n_val, const TokenMap& today) {
  Plan plan;
  std::copy_if(members.begin(), members.end(), std::back_inserter(plan.members), TakesTokens);
  std::sort(plan.members.begin(), plan.members.end(), [](const Member& a, const Member& b) { return a.id < b.id; });
  for (const Member& member : plan.members) plan.zones.push_back(member.zone);
  std::sort(plan.zones.begin(), plan.zones.end());
  plan.zones.erase(std::unique(plan.zones.begin(), plan.zones.end()), plan.zones.end());

  const uint32_t zones = static_cast<uint32_t>(plan.zones.size());
  const uint32_t n = std::min<uint32_t>({n_val, static_cast<uint32_t>(plan.members.size()), partitions});
  plan.rules = {.zone_of = {}, .zones = zones, .window = n, .spread = std::min(n, zones)};
  for (const Member& member : plan.members) {
    const auto zone = std::lower_bound(plan.zones.begin(), plan.zones.end(), member.zone);
    plan.rules.zone_of.push_back(static_cast<uint32_t>(zone - plan.zones.begin()));
  }
  plan.today = NodesOf(today, partitions, plan.members);
  return plan;
}

// Reduces the penalty, then the number of moves. `penalty_max`: a penalty that is good enough.
void Improve(RingLayout& layout, const Plan& plan, const MoveCost& cost, int64_t penalty_max, Rng& rng) {
  ImproveLayout(layout, cost, plan.range, rng);
  if (layout.penalty() <= penalty_max) return;
  ReducePenalty(layout, cost, penalty_max, kSwapsMax, rng);
  ImproveLayout(layout, cost, plan.range, rng);
}

RingLayout FromNothing(const Plan& plan, Rng& rng) {
  RingLayout layout = LayOut(plan.rules, plan.counts);
  const int64_t penalty_max = CanAvoidPenalty(plan.rules, plan.counts) ? 0 : layout.penalty();
  Improve(layout, plan, MoveCost({}, plan.rules.window), penalty_max, rng);
  SpreadNeighbours(layout, rng);
  return layout;
}

// A lower bound of the cost: each node with more tokens than today receives whole windows.
int64_t LeastCost(const RingLayout& layout, const std::vector<uint32_t>& today, uint32_t nodes) {
  std::vector<int64_t> more(nodes);
  for (uint32_t token = 0; token < layout.partitions(); ++token) {
    ++more[layout.owner(token)];
    if (today[token] != kNoNode) --more[today[token]];
  }
  int64_t least = 0;
  for (int64_t tokens : more) least += std::max<int64_t>(0, tokens) * layout.window();
  return least;
}

RingLayout FromToday(const Plan& plan, Rng& rng) {
  const MoveCost cost(plan.today, plan.rules.window);
  RingLayout anew = LayOut(plan.rules, plan.counts);
  const int64_t penalty_max = CanAvoidPenalty(plan.rules, plan.counts) ? 0 : anew.penalty();
  std::optional<RingLayout> best;
  // On a small ring a single bad swap is a large part of all moves, and another attempt is cheap.
  const uint32_t tries = std::max(1u, kTriedTokens / anew.partitions());
  for (uint32_t tried = 0; tried < tries; ++tried) {
    RingLayout layout(plan.rules, plan.today);
    GiveTokens(layout, plan.counts, rng);
    Improve(layout, plan, cost, penalty_max, rng);
    const auto rank = [&](const RingLayout& of) { return std::pair(of.penalty(), cost.Of(of)); };
    if (!best || rank(layout) < rank(*best)) best = layout;
    const int64_t least = LeastCost(*best, plan.today, static_cast<uint32_t>(plan.members.size()));
    if (best->penalty() > penalty_max || 10 * cost.Of(*best) <= 11 * least) break;
  }
  if (best->penalty() <= penalty_max) return *best;
  // If no good layout is close to today's, few tokens can stay where they are.
  Improve(anew, plan, cost, penalty_max, rng);
  return anew.penalty() < best->penalty() ? anew : *best;
}

uint32_t Moved(const RingLayout& layout, const std::vector<uint32_t>& today) {
  uint32_t moved = 0;
  for (uint32_t token = 0; token < layout.partitions(); ++token) moved += layout.owner(token) == today[token] ? 0 : 1;
  return moved;
}

std::vector<std::string> Unsatisfied(const Plan& plan, uint32_t n_val, std::vector<std::string> reductions,
                                     const RingLayout& layout) {
  std::vector<std::string> unsatisfied;
  if (plan.members.size() < n_val) {
    unsatisfied.push_back(fmt::format("under-replicated: {} members store {} copies of a key instead of {}",
                                      plan.members.size(), plan.members.size(), n_val));
  }
  const bool zones_named = plan.zones.size() > 1 || !plan.zones.front().empty();
  if (zones_named && plan.zones.size() < std::min<size_t>(n_val, plan.members.size())) {
    unsatisfied.push_back(
        fmt::format("too few zones: {} copies of a key are in {} zones", plan.rules.window, plan.zones.size()));
  }
  std::move(reductions.begin(), reductions.end(), std::back_inserter(unsatisfied));
  for (size_t i = 0; i < plan.members.size(); ++i) {
    if (plan.counts[i] > 0) continue;
    unsatisfied.push_back(fmt::format("{} gets no data: its capacity is too small for one of {} tokens",
                                      plan.members[i].name, layout.partitions()));
  }
  if (layout.penalty() > 0) {
    unsatisfied.push_back(
        fmt::format("{} tokens cannot alternate evenly on {} nodes in {} zones: preference lists skip some tokens",
                    layout.partitions(), plan.members.size(), plan.zones.size()));
  }
  return unsatisfied;
}

}  // namespace

Result<Placement> PlaceTokens(const std::vector<Member>& members, uint32_t partitions, uint32_t n_val,
                              const TokenMap& today) {
  if (!IsValidPartitionCount(partitions)) {
    return Fail(Errc::kInvalidArgument, fmt::format("cannot place {} partitions: expected a power of two from {} to {}",
                                                    partitions, kPartitionsMin, kPartitionsMax));
  }
  if (n_val == 0) return Fail(Errc::kInvalidArgument, "cannot place tokens for N = 0: N must be at least 1");
  if (!today.empty() && today.partitions() != partitions) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("cannot place {} partitions: the current map has {}", partitions, today.partitions()));
  }
  Plan plan = MakePlan(members, partitions, n_val, today);
  if (plan.members.empty()) return Fail(Errc::kInvalidArgument, "cannot place tokens: no member can own any");
  IdealShares ideal = ComputeIdealShares(plan.members, partitions, n_val);
  plan.counts = CountTokens(plan, ideal.tokens);
  plan.range = RangeOf(plan, ideal.tokens);

  Rng rng(kSeed);
  const RingLayout layout = today.empty() ? FromNothing(plan, rng) : FromToday(plan, rng);
  Placement placement;
  std::vector<NodeId> owners;
  for (uint32_t node : layout.owners()) owners.push_back(plan.members[node].id);
  placement.map = TokenMap(std::move(owners));
  placement.moved = today.empty() ? 0 : Moved(layout, plan.today);
  placement.unsatisfied = Unsatisfied(plan, n_val, std::move(ideal.reductions), layout);
  return placement;
}

}  // namespace dynamo

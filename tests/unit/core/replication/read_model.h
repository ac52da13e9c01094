// A model of a read that records all events and decides by searching all possible continuations.
#pragma once

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "node/core/replication/read_reconciler.h"
#include "node/core/version/object.h"
#include "tests/unit/core/version/version_generators.h"

namespace dynamo::model {

// The possible states of a replica: nothing, two concurrent writes, their join.
enum State { kNothing, kX, kY, kXY };

inline State JoinOf(State a, State b) { return static_cast<State>(a | b); }

inline const Bytes& EncodingOf(State state) {
  static const Object x = ApplyWrite({}, {}, Put({1}, "x"));
  static const Object y = ApplyWrite({}, {}, Put({2}, "y"));
  static const std::array<Bytes, 4> encodings{Bytes(), EncodeObject(x), EncodeObject(y), EncodeObject(Join(x, y))};
  return encodings[state];
}

enum class ReadPhase { kUnasked, kPending, kDigest, kFetching, kWhole, kFailed };

struct ModelNode {
  bool primary = true;
  bool authoritative = true;
  State state = kNothing;
  ReadPhase phase = ReadPhase::kUnasked;

  bool answered() const {
    return phase == ReadPhase::kDigest || phase == ReadPhase::kFetching || phase == ReadPhase::kWhole;
  }
  bool found() const { return answered() && state != kNothing; }
  bool owner_without() const { return answered() && state == kNothing && primary && authoritative; }
  friend auto operator<=>(const ModelNode&, const ModelNode&) = default;
};

struct ReadRules {
  ReadQuorum quorum;
  bool notfound_ok = true;
  bool basic_quorum = false;
};

// NodeId i + 1 is nodes[i].
struct ReadModel {
  std::vector<ModelNode> nodes;
  std::set<State> covered;  // States received as whole objects, and all their joins.
  State joined = kNothing;
  bool somebody_had_it = false;
  bool met = false;

  friend auto operator<=>(const ReadModel&, const ReadModel&) = default;

  void TakeWhole(State state) {
    if (state == kNothing) return;
    joined = JoinOf(joined, state);
    covered.insert({state, joined});
  }

  bool AwaitsWhole(const ModelNode& node) const { return node.found() && !covered.contains(node.state); }

  void Fail(ModelNode& node) {
    const bool fetch_failed = node.phase == ReadPhase::kFetching && AwaitsWhole(node);
    if (node.phase == ReadPhase::kPending || fetch_failed) {
      node.phase = ReadPhase::kFailed;
    } else if (node.phase == ReadPhase::kFetching) {
      node.phase = ReadPhase::kDigest;
    }
  }

  bool Counts(const ModelNode& node, const ReadRules& rules) const {
    return node.owner_without() ? rules.notfound_ok : node.found() && !AwaitsWhole(node);
  }

  bool MetNow(const ReadRules& rules) const {
    const auto& [quorum, notfound_ok, basic_quorum] = rules;
    if (std::ranges::any_of(nodes, [this](const ModelNode& node) { return AwaitsWhole(node); })) return false;
    uint32_t counted = 0, primaries = 0;
    for (const ModelNode& node : nodes) {
      counted += Counts(node, rules);
      primaries += Counts(node, rules) && node.primary;
    }
    if (counted >= std::max(quorum.r, quorum.node_confirms) && primaries >= quorum.pr) return true;
    const uint32_t without = OwnersWithout();
    if (without == quorum.n && (!somebody_had_it || joined != kNothing)) return true;
    const bool somebody_may =
        std::ranges::any_of(nodes, [](const ModelNode& n) { return n.phase == ReadPhase::kPending; });
    if (somebody_had_it || (somebody_may && !basic_quorum)) return false;
    return MajorityWithout(rules) && without >= std::max({quorum.r, quorum.pr, quorum.node_confirms});
  }

  uint32_t OwnersWithout() const { return std::ranges::count_if(nodes, &ModelNode::owner_without); }
  bool MajorityWithout(const ReadRules& rules) const { return 2 * OwnersWithout() > rules.quorum.n; }

  // Searches all possible answers of the nodes that were asked.
  bool MayBeMet(const ReadRules& rules, size_t from = 0) const {
    for (size_t i = from; i < nodes.size(); ++i) {
      if (nodes[i].phase != ReadPhase::kPending && !AwaitsWhole(nodes[i])) continue;
      ReadModel whole = *this, nothing = *this, failed = *this;
      whole.nodes[i].phase = nothing.nodes[i].phase = ReadPhase::kWhole;
      failed.nodes[i].phase = ReadPhase::kFailed;
      if (nodes[i].phase == ReadPhase::kPending) {
        whole.nodes[i].state = kXY;
        whole.somebody_had_it = true;
        nothing.nodes[i].state = kNothing;
        nothing.nodes[i].authoritative = true;
        if (nothing.MayBeMet(rules, i + 1)) return true;
      }
      whole.TakeWhole(whole.nodes[i].state);
      return whole.MayBeMet(rules, i + 1) || failed.MayBeMet(rules, i + 1);
    }
    return MetNow(rules);
  }

  Verdict VerdictOf(const ReadRules& rules) const {
    if (met) return Verdict::kMet;
    const bool fetching = std::ranges::any_of(nodes, [this](const ModelNode& node) { return AwaitsWhole(node); });
    const bool decides_early = rules.basic_quorum && !rules.notfound_ok && MajorityWithout(rules);
    return (decides_early && !fetching) || !MayBeMet(rules) ? Verdict::kUnreachable : Verdict::kUndecided;
  }
};

}  // namespace dynamo::model

// Closes the gaps of one shard. The first usable owner of a range compares it. Other members ask that owner until it
// has, so one comparison closes the gaps of all.
#pragma once

#include "common/base/backoff.h"
#include "node/service/sites/comparison.h"

namespace dynamo {

// By site. A sender stays, because coroutines refer to it.
using SiteSenders = std::map<std::string, SiteSender>;

class GapCloser {
 public:
  // `senders` outlives it.
  GapCloser(const SiteComparison::Parts& parts, SiteSenders* senders);

  // These two end with the shard's scope.
  Async<> KeepComparing(SiteSender* sender);
  Async<> KeepAsking(SiteSender* sender);

 private:
  struct Setback {
    TimePoint until;
    Backoff backoff{std::chrono::milliseconds(250), std::chrono::seconds(16)};
  };
  using Setbacks = std::map<SharedRange, Setback>;

  // None: the range cannot be compared now.
  NodeId ComparerOf(const SharedRange& range, const std::string& site) const;
  Async<> Compare(SiteSender* sender, SharedRange range, Setbacks* setbacks);
  Async<> Ask(SiteSender* sender, NodeId owner, SharedRange range, Gaps::Gap gap);
  void OnGapClose(NodeId from, peer::GapClose close, PeerReply<peer::GapCompared> reply);
  void OnHintedGet(NodeId from, peer::HintedGet get, PeerReply<peer::Hinted> reply);

  const SiteComparison::Parts parts_;
  LocalShard* const shard_;
  SiteSenders* const senders_;
};

}  // namespace dynamo

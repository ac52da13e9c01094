#include "node/core/replication/read_reconciler.h"

#include <algorithm>
#include <array>
#include <utility>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/replication/local_state.h"
#include "node/core/values/encoded_value.h"
#include "node/core/version/object.h"

namespace dynamo {

ReadReconciler::ReadReconciler(const ReadQuorum& quorum, bool notfound_ok, bool basic_quorum)
    : quorum_(quorum), notfound_ok_(notfound_ok), basic_quorum_(basic_quorum && !notfound_ok) {}

void ReadReconciler::OnAsked(NodeId node, bool primary) {
  Replica& replica = replicas_[node];
  replica.primary = primary;
  replica.awaited = !replica.answered;
}

Status ReadReconciler::OnAnswer(ReplicaAnswer answer) {
  object_exists_ = object_exists_ || (answer.object ? !answer.object->empty() : answer.digest != Hash128{});
  if (answer.object) {
    if (Status absorbed = Absorb(*std::move(answer.object), &answer.digest); !absorbed) {
      OnFailed(answer.node);
      return absorbed;
    }
  }
  replicas_[answer.node] = {.primary = answer.primary,
                            .awaited = false,
                            .answered = true,
                            .fetching = false,
                            .authoritative = answer.authoritative,
                            .digest = answer.digest,
                            .seen = std::move(answer.seen)};
  Settle();
  return {};
}

Status ReadReconciler::Absorb(Bytes object, Hash128* digest) {
  *digest = DigestOf(object);
  if (object.empty() || IsJoined(*digest)) return {};
  if (joined_.empty()) {
    if (auto header = DecodeValueHeader(object); !header) return Fail(std::move(header).error());
    if (*digest != Hash128{}) joined_ = std::move(object);
  } else {
    Result<Bytes> joined = JoinEncoded(joined_, object);
    if (!joined) return Fail(std::move(joined).error());
    joined_ = *std::move(joined);
  }
  joined_digests_.insert({*digest, DigestOf(joined_)});
  joined_digests_.erase(Hash128{});
  return {};
}

void ReadReconciler::OnFailed(NodeId node) {
  Withdraw(replicas_[node]);
  Settle();
}

void ReadReconciler::GiveUp() {
  for (auto& [node, replica] : replicas_) {
    if (replica.found() && !IsJoined(replica.digest)) replica.answered = false;
    Withdraw(replica);
  }
  Settle();
}

void ReadReconciler::Withdraw(Replica& replica) {
  replica.awaited = false;
  if (replica.fetching && !IsJoined(replica.digest)) replica.answered = false;
  replica.fetching = false;
}

void ReadReconciler::Settle() {
  AddSeenDigests();
  met_ = met_ || Met(Count());
}

void ReadReconciler::AddSeenDigests() {
  if (!IsCrdt(joined_)) {
    for (const auto& [node, replica] : replicas_) {
      if (replica.seen.empty() || joined_.empty() || IsJoined(replica.digest)) continue;
      const Result<ObjectHeader> header = DecodeValueHeader(joined_);
      if (header && CoversSeen(header->vclock, replica.seen)) joined_digests_.insert(replica.digest);
    }
    return;
  }
  const Bytes seen = SeenOf(joined_);
  for (const auto& [node, replica] : replicas_) {
    if (!replica.seen.empty() && HasSeen(seen, replica.seen)) joined_digests_.insert(replica.digest);
  }
}

ReadReconciler::Tally ReadReconciler::Count() const {
  Tally tally;
  for (const auto& [node, replica] : replicas_) {
    const bool counts = replica.owner_without() ? notfound_ok_ : replica.found() && IsJoined(replica.digest);
    const bool may_count = counts || replica.awaited || replica.found();
    tally.counted += counts;
    tally.counted_primary += counts && replica.primary;
    tally.reach += may_count;
    tally.reach_primary += may_count && replica.primary;
    tally.to_fetch += replica.found() && !IsJoined(replica.digest);
    tally.awaited += replica.awaited;
    tally.owners_without += replica.owner_without();
    tally.owners_awaited += replica.awaited && replica.primary;
  }
  return tally;
}

bool ReadReconciler::MajorityFoundNothing(const Tally& tally) const {
  return basic_quorum_ && tally.owners_without >= quorum_.n / 2 + 1;
}

uint32_t ReadReconciler::OwnersToSayNotFound() const {
  return std::max({quorum_.n / 2 + 1, quorum_.r, quorum_.pr, quorum_.node_confirms});
}

bool ReadReconciler::Met(const Tally& tally) const {
  if (tally.to_fetch > 0) return false;
  const bool enough =
      tally.counted >= quorum_.r && tally.counted_primary >= quorum_.pr && tally.counted >= quorum_.node_confirms;
  const bool last_word = basic_quorum_ || tally.awaited == 0;
  const bool not_found = !object_exists_ && last_word && tally.owners_without >= OwnersToSayNotFound();
  const bool all = tally.owners_without >= quorum_.n && (!object_exists_ || !joined_.empty());
  return enough || not_found || all;
}

bool ReadReconciler::IsQuorumImpossible(const Tally& tally) const {
  const uint32_t owners_without = tally.owners_without + tally.owners_awaited;
  if (!object_exists_ && owners_without >= OwnersToSayNotFound()) return false;
  const bool may_come = !joined_.empty() || tally.to_fetch > 0 || tally.awaited > tally.owners_awaited;
  if (owners_without >= quorum_.n && (!object_exists_ || may_come)) return false;
  return tally.reach < quorum_.r || tally.reach_primary < quorum_.pr || tally.reach < quorum_.node_confirms;
}

Verdict ReadReconciler::verdict() const {
  if (met_) return Verdict::kMet;
  const Tally tally = Count();
  const bool decided_early = MajorityFoundNothing(tally) && tally.to_fetch == 0;
  return decided_early || IsQuorumImpossible(tally) ? Verdict::kUnreachable : Verdict::kUndecided;
}

std::optional<QuorumShortfall> ReadReconciler::shortfall() const {
  using Which = QuorumShortfall::Which;
  if (met_) return std::nullopt;
  const Tally tally = Count();
  const std::array<QuorumRequirement, 3> requirements{
      {{{Which::kR, quorum_.r, tally.counted}, tally.reach},
       {{Which::kPR, quorum_.pr, tally.counted_primary}, tally.reach_primary},
       {{Which::kNodeConfirms, quorum_.node_confirms, tally.counted}, tally.reach}}};
  return FirstShortfall(requirements);
}

std::vector<NodeId> ReadReconciler::TakeNodesToFetch() {
  std::map<Hash128, std::pair<NodeId, Replica*>> wanted;  // nullptr: already requested.
  for (auto& [node, replica] : replicas_) {
    if (!replica.found() || IsJoined(replica.digest)) continue;
    const auto [at, first] = wanted.try_emplace(replica.digest, node, &replica);
    auto& [chosen, chosen_replica] = at->second;
    if (replica.fetching) {
      chosen_replica = nullptr;
    } else if (!first && chosen_replica != nullptr && replica.primary && !chosen_replica->primary) {
      at->second = {node, &replica};
    }
  }
  std::vector<NodeId> nodes;
  for (auto& [digest, source] : wanted) {
    auto& [node, replica] = source;
    if (replica == nullptr) continue;
    replica->fetching = true;
    nodes.push_back(node);
  }
  return nodes;
}

std::vector<NodeId> ReadReconciler::Behind() const {
  std::vector<NodeId> nodes;
  const Hash128 current = DigestOf(joined_);
  if (current == Hash128{}) return nodes;
  for (const auto& [node, replica] : replicas_) {
    if (replica.has_say() && replica.digest != current) nodes.push_back(node);
  }
  return nodes;
}

bool ReadReconciler::Includes(NodeId node) const {
  if (!answered(node)) return false;
  const Replica& replica = replicas_.at(node);
  return !replica.found() || IsJoined(replica.digest);
}

bool ReadReconciler::answered(NodeId node) const {
  const auto at = replicas_.find(node);
  return at != replicas_.end() && at->second.answered;
}

}  // namespace dynamo

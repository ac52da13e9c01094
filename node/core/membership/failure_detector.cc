#include "node/core/membership/failure_detector.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace dynamo {
namespace {

// A single lost packet does not mark a node down.
constexpr int kMissesUntilFailing = 2;

uint64_t BootNumber(uint64_t incarnation) { return incarnation >> 32; }

}  // namespace

FailureDetector::FailureDetector(const FailureDetectorConfig& config, MemberTable* table, Rng rng)
    : config_(config), table_(table), rng_(rng) {}

DetectorActions FailureDetector::Tick(TimePoint now) {
  DetectorActions actions;
  // The first probes of nodes that start together are spread over an interval.
  if (!next_probe_) next_probe_ = now + Duration(rng_.Below(static_cast<uint64_t>(config_.probe_interval.count())));

  std::vector<uint64_t> missed, failed;
  for (const auto& [sequence, probe] : probes_) {
    if (now >= probe.fail_at) {
      failed.push_back(sequence);
    } else if (!probe.indirect_sent && now >= probe.indirect_at) {
      missed.push_back(sequence);
    }
  }
  for (const uint64_t sequence : failed) FailProbe(sequence, now, &actions);
  for (const uint64_t sequence : missed) GoIndirect(sequence, now, &actions);
  EndSuspicions(now, &actions);
  if (now >= *next_probe_) ProbeNext(now, &actions);
  return actions;
}

TimePoint FailureDetector::NextWake() const {
  if (!next_probe_) return {};
  TimePoint wake = *next_probe_;
  for (const auto& [sequence, probe] : probes_) {
    wake = std::min(wake, probe.indirect_sent ? probe.fail_at : probe.indirect_at);
  }
  for (const auto& [node, suspicion] : suspicions_) wake = std::min(wake, suspicion.ends);
  return wake;
}

void FailureDetector::OnAck(uint64_t sequence, NodeId from, TimePoint now) {
  const auto found = probes_.find(sequence);
  if (found == probes_.end()) return;
  const NodeId target = found->second.target;
  probes_.erase(found);
  Peer* peer = Known(target);
  if (peer == nullptr) return;
  peer->probe = 0;
  peer->heard = now;
  AdjustAwareness(-1);
  SetAckedIndirectly(peer, from != target);
  if (from != target) peer->last_intermediary = from;
  if (from != target) return;  // The target is alive, but only a direct ack proves that this node can reach it.
  peer->misses = 0;
  peer->refused = false;
  SetFailing(peer, false);
}

DetectorActions FailureDetector::OnNack(uint64_t sequence, NodeId from, TimePoint now) {
  DetectorActions actions;
  const auto found = probes_.find(sequence);
  if (found == probes_.end()) return actions;
  Probe& probe = found->second;
  if (from == probe.target) {
    probe.refused = true;
    if (!probe.indirect_sent) GoIndirect(sequence, now, &actions);
  } else if (++probe.nacks >= probe.asked) {
    FailProbe(sequence, now, &actions);
  }
  return actions;
}

DetectorActions FailureDetector::OnRequestFailed(NodeId node, TimePoint now) {
  DetectorActions actions;
  Peer* peer = Known(node);
  if (peer == nullptr) return actions;
  peer->refused = true;
  if (peer->failing) return actions;
  SetFailing(peer, true);
  Suspect(node, now, &actions);
  StartProbe(node, now, &actions);
  return actions;
}

DetectorActions FailureDetector::OnHeardFrom(NodeId node, TimePoint now) {
  DetectorActions actions;
  Peer* peer = Known(node);
  if (peer == nullptr) return actions;
  peer->heard = now;
  if (peer->failing) StartProbe(node, now, &actions);
  return actions;
}

DetectorActions FailureDetector::OnUpdate(NodeId node, MemberTable::Outcome outcome, TimePoint now) {
  DetectorActions actions;
  if (outcome != MemberTable::Outcome::kUpdated && outcome != MemberTable::Outcome::kRefute) return actions;
  const NodeInfo* info = table_->Find(node);
  if (info == nullptr) return actions;
  actions.push_back(Spread{*info});
  if (outcome == MemberTable::Outcome::kRefute) {
    AdjustAwareness(+1);  // Other nodes missed acks of this one, which may be slow.
    return actions;
  }
  Peer* peer = Known(node);
  const uint64_t before = std::exchange(peer->incarnation, info->incarnation);
  if (info->incarnation > before) suspicions_.erase(node);
  if (BootNumber(info->incarnation) > BootNumber(before)) {
    // The pending probe was sent to the previous process.
    probes_.erase(std::exchange(peer->probe, 0));
    SetFailing(peer, false);
    peer->misses = 0;
  }
  switch (info->liveness) {
    case Liveness::kAlive: break;
    case Liveness::kSuspect: Suspect(node, now, &actions); break;
    case Liveness::kDead:
      suspicions_.erase(node);
      SetFailing(peer, true);
      break;
  }
  // An ack would mark the node up again. The ping also carries the update, so that the node can refute it.
  if (peer->failing) StartProbe(node, now, &actions);
  return actions;
}

bool FailureDetector::IsUp(NodeId node) const {
  if (node == table_->self().id) return true;
  const NodeInfo* info = table_->Find(node);
  return info != nullptr && IsUp(*info);
}

bool FailureDetector::IsUp(const NodeInfo& info) const {
  const auto peer = peers_.find(info.id);
  return peer == peers_.end() ? info.liveness != Liveness::kDead : !peer->second.failing;
}

bool FailureDetector::HasRefused(NodeId node) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.refused;
}

std::set<NodeId> FailureDetector::ReachedByOthers() const {
  std::set<NodeId> nodes;
  for (const auto& [node, peer] : peers_) {
    const NodeInfo* info = table_->Find(node);
    const bool dead = info == nullptr || info->liveness == Liveness::kDead;
    if (peer.failing && peer.acked_indirectly && !dead) nodes.insert(node);
  }
  return nodes;
}

bool FailureDetector::InDoubt(NodeId node, const Peer& peer) const {
  return peer.failing || peer.misses > 0 || suspicions_.contains(node);
}

void FailureDetector::SetFailing(Peer* peer, bool failing) {
  verdicts_ += peer->failing != failing;
  peer->failing = failing;
}

void FailureDetector::SetAckedIndirectly(Peer* peer, bool acked) {
  verdicts_ += peer->acked_indirectly != acked;
  peer->acked_indirectly = acked;
}

// nullptr: self, or not in the table.
FailureDetector::Peer* FailureDetector::Known(NodeId node) {
  const NodeInfo* info = table_->Find(node);
  if (info == nullptr) {
    // A node that returns later must not inherit the old state, such as a pending probe.
    peers_.erase(node);
    return nullptr;
  }
  if (node == table_->self().id) return nullptr;
  const auto [found, added] = peers_.try_emplace(node);
  if (added) {
    found->second.incarnation = info->incarnation;
    found->second.failing = info->liveness == Liveness::kDead;
  }
  return &found->second;
}

Duration FailureDetector::ProbeTimeout() const { return config_.probe_timeout * (1 + awareness_); }

Duration FailureDetector::SuspicionTimeout() const {
  const double scale = std::max(1.0, std::log10(static_cast<double>(table_->size())));
  const auto base = static_cast<double>(config_.suspicion_timeout.count());
  return Duration(static_cast<int64_t>(base * scale)) * (1 + awareness_);
}

void FailureDetector::ProbeNext(TimePoint now, DetectorActions* actions) {
  next_probe_ = now + config_.probe_interval * (1 + awareness_);
  if (const auto node = NextOfRound()) StartProbe(*node, now, actions);
  if (const auto node = NextInDoubt()) StartProbe(*node, now, actions);
}

std::optional<NodeId> FailureDetector::NextOfRound() {
  for (int rounds = 0; rounds < 2; ++rounds) {
    while (!round_.empty()) {
      const NodeId node = round_.back();
      round_.pop_back();
      const Peer* peer = Known(node);
      if (peer != nullptr && peer->probe == 0) return node;
    }
    std::erase_if(peers_, [this](const auto& item) { return table_->Find(item.first) == nullptr; });
    for (const NodeInfo& info : table_->All()) {
      if (Known(info.id) != nullptr) round_.push_back(info.id);
    }
    rng_.Shuffle(&round_);
  }
  return std::nullopt;
}

// One at a time in the order of ids, so that many dead nodes cost no more probes than one.
std::optional<NodeId> FailureDetector::NextInDoubt() {
  auto next = peers_.upper_bound(last_in_doubt_);
  for (size_t tried = 0; tried < peers_.size(); ++tried, ++next) {
    if (next == peers_.end()) next = peers_.begin();
    if (!InDoubt(next->first, next->second) || next->second.probe != 0) continue;
    last_in_doubt_ = next->first;
    return last_in_doubt_;
  }
  return std::nullopt;
}

void FailureDetector::StartProbe(NodeId target, TimePoint now, DetectorActions* actions) {
  Peer* peer = Known(target);
  if (peer == nullptr || peer->probe != 0) return;
  peer->probe = ++sequence_;
  Probe probe;
  probe.target = target;
  probe.began = now;
  probe.indirect_at = now + ProbeTimeout();
  probe.fail_at = now + 2 * ProbeTimeout();
  probe.was_in_doubt = InDoubt(target, *peer);
  probes_.emplace(peer->probe, probe);
  actions->push_back(SendPing{target, peer->probe});
}

void FailureDetector::GoIndirect(uint64_t sequence, TimePoint now, DetectorActions* actions) {
  Probe& probe = probes_.at(sequence);
  probe.indirect_sent = true;
  if (Peer* peer = Known(probe.target)) {
    if (++peer->misses >= kMissesUntilFailing || probe.refused) SetFailing(peer, true);
  }
  // Indirect probes prevent a false suspicion: they are of no use for a node that is already declared dead.
  const NodeInfo* info = table_->Find(probe.target);
  const bool worth_asking = info != nullptr && info->liveness != Liveness::kDead;
  for (const NodeId via : worth_asking ? Intermediaries(probe.target) : std::vector<NodeId>()) {
    ++probe.asked;
    actions->push_back(SendPingRequest{via, probe.target, sequence});
  }
  probe.fail_at = now + ProbeTimeout();
  if (probe.refused && probe.asked == 0) FailProbe(sequence, now, actions);
}

std::vector<NodeId> FailureDetector::Intermediaries(NodeId target) {
  std::vector<NodeId> nodes;
  for (const auto& [node, peer] : peers_) {
    if (node != target && IsUp(node)) nodes.push_back(node);
  }
  rng_.Shuffle(&nodes);
  // If few nodes reach the target, a random choice would often miss them all.
  const auto proven = std::ranges::find(nodes, peers_.at(target).last_intermediary);
  if (proven != nodes.end()) std::iter_swap(nodes.begin(), proven);
  nodes.resize(std::min(nodes.size(), static_cast<size_t>(config_.indirect_probes)));
  return nodes;
}

void FailureDetector::FailProbe(uint64_t sequence, TimePoint now, DetectorActions* actions) {
  const Probe probe = probes_.at(sequence);
  probes_.erase(sequence);
  Peer* peer = Known(probe.target);
  if (peer == nullptr) return;
  peer->probe = 0;
  SetFailing(peer, true);
  SetAckedIndirectly(peer, false);
  if (peer->heard && *peer->heard > probe.began) return;  // Alive, but not reachable from here.
  // No intermediary answered either, and the node was healthy before: the fault may be on this side.
  if (!probe.was_in_doubt && !probe.refused && probe.nacks == 0) AdjustAwareness(+1);
  Suspect(probe.target, now, actions);
}

void FailureDetector::Suspect(NodeId node, TimePoint now, DetectorActions* actions) {
  if (table_->Declare(node, Liveness::kSuspect)) actions->push_back(Spread{*table_->Find(node)});
  if (table_->Find(node)->liveness != Liveness::kSuspect) return;
  suspicions_.try_emplace(node, Suspicion{now, now + SuspicionTimeout()});
}

void FailureDetector::EndSuspicions(TimePoint now, DetectorActions* actions) {
  std::map<NodeId, Suspicion> ended;
  for (const auto& [node, suspicion] : suspicions_) {
    if (now >= suspicion.ends) ended.emplace(node, suspicion);
  }
  for (const auto& [node, suspicion] : ended) {
    suspicions_.erase(node);
    Peer* peer = Known(node);
    if (peer == nullptr) continue;
    if (peer->heard && *peer->heard > suspicion.began) {
      // Alive, but without a refutation: restart the suspicion, and probe the node so that it hears of it.
      Suspect(node, now, actions);
      StartProbe(node, now, actions);
      continue;
    }
    SetFailing(peer, true);
    if (table_->Declare(node, Liveness::kDead)) actions->push_back(Spread{*table_->Find(node)});
  }
}

void FailureDetector::AdjustAwareness(int change) {
  awareness_ = std::clamp(awareness_ + change, 0, config_.awareness_max);
}

}  // namespace dynamo

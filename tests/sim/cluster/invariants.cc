#include "tests/sim/cluster/invariants.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "node/core/topology/ns_in_use.h"
#include "node/core/topology/preference_list.h"
#include "node/core/values/key_text.h"
#include "node/service/replica/hint_store.h"
#include "tests/lib/pending_owners.h"

namespace dynamo::sim {

Invariants::Invariants(SimCluster* cluster, Workload* workload, const WorkloadPlan& plan,
                       std::function<void(oracle::Violation)> report)
    : cluster_(cluster),
      workload_(workload),
      ring_(cluster, report),
      w_(static_cast<int>(std::max(plan.w, plan.dw.value_or(0)))),
      pw_(static_cast<int>(plan.pw.value_or(0))),
      report_(std::move(report)) {
  FindNodes();
  const auto topology = cluster_->node(0).admin().CurrentTopology();
  for (const ObjectKey& key : workload_->keys()) {
    const Bytes storage_key = StorageKeyOf(key, topology->ring_seed);
    Key& known =
        keys_
            .try_emplace(storage_key, Key{ToString(key),
                                          {},
                                          {},
                                          {},
                                          KeyMargin(cluster_->size(), workload_->history().policy(ToString(key))),
                                          {},
                                          {},
                                          {}})
            .first->second;
    by_name_[known.name] = &known;
    known.storage_key = storage_key;
    // With DW in a request all its writes are synced, whatever the type.
    known.always_synced =
        topology->types.at(key.type).durability == BucketType::Durability::kSync || plan.dw.value_or(0) > 0;
  }
  LookAtRing();
  for (size_t i = 0; i < cluster_->size(); ++i) {
    DiskWatch watch;
    watch.visible = [this, i](const WriteOps& ops) { OnVisible(i, ops); };
    watch.durable = [this, i](const WriteOps& ops) { OnDurable(i, ops); };
    watch.replaced = [this, i] { OnReplaced(i); };
    watch.spoiled = [this, i](ColumnFamily family, const Bytes& key) { OnSpoiled(i, family, key); };
    watch.forgotten = [this, i](ColumnFamily family, const Bytes& key, const Bytes& was) {
      OnForgotten(i, family, key, was);
    };
    cluster_->node(i).disk().Watch(std::move(watch));
  }
  workload_->OnEnd(cluster_, std::bind_front(&Invariants::OnEnd, this));
}

Invariants::~Invariants() {
  for (size_t i = 0; i < cluster_->size(); ++i) cluster_->node(i).disk().Watch({});
  workload_->OnEnd(cluster_, nullptr);
}

void Invariants::Report(const Key& key, const char* property, const std::string& what) {
  report_({property, key.name, what});
}

bool Invariants::Key::IsOwnerOrPending(NodeId node) const {
  return std::ranges::find(owners_now, node) != owners_now.end() || std::ranges::find(pending, node) != pending.end();
}

void Invariants::FindNodes() {
  nodes_.clear();
  for (size_t i = 0; i < cluster_->size(); ++i) {
    if (const NodeId id = cluster_->IdOf(i)) nodes_[id] = i;
  }
}

void Invariants::FindOwners(const Topology& topology) {
  for (auto& [storage_key, key] : keys_) {
    for (const auto& [node, index] : nodes_) {
      if (!key.owners_now.empty() && !key.IsOwnerOrPending(node)) key.outside_until[node] = cluster_->world().now();
    }
    const PartitionId partition = PartitionOf(PositionOfStorageKey(storage_key), topology.partitions);
    const uint32_t n = PlacedBy(topology.types.at(ParseStorageKey(storage_key)->type));
    const std::vector<NodeId> before = std::exchange(key.owners_now, WalkRing(topology, partition, n).owners);
    key.pending = PendingOwners(topology, partition, n);
    key.owners.insert(key.owners_now.begin(), key.owners_now.end());
    if (!before.empty()) CheckOwnershipChange(key, before);
    Settle(topology, &key);
  }
}

void Invariants::CheckOwnershipChange(Key& key, const std::vector<NodeId>& before) {
  for (const NodeId owner : key.owners_now) {
    if (std::ranges::find(before, owner) != before.end() || IsExcused(key, owner)) continue;
    for (const oracle::WriteId id : key.settled) {
      // Without a count the write was superseded or reaped meanwhile.
      const auto held = key.margin.ReplicasOf(id, {nodes_.at(owner)});
      if (!held || *held > 0) continue;
      Report(key, "P10",
             fmt::format("node {} came to own it, and lacks write {}, which all owners had when the change began",
                         nodes_.at(owner), id));
    }
  }
}

void Invariants::Settle(const Topology& topology, Key* key) {
  if (topology.change_since == key->change_since) return;
  key->change_since = topology.change_since;
  key->settled.clear();
  // After disks were declared lost, new owners may have nothing to copy.
  if (topology.pending.empty() || !topology.losses.empty()) return;
  std::vector<size_t> disks;
  for (const NodeId owner : key->owners_now) {
    const auto node = nodes_.find(owner);
    if (node == nodes_.end()) return;
    disks.push_back(node->second);
  }
  key->settled = key->margin.HeldByAll(disks);
}

void Invariants::LookAtRing() {
  ring_.Look();
  if (ring_.newest() == owners_of_) return;
  if (owners_of_ != nullptr) outdated_since_[owners_of_->version] = cluster_->world().now();
  owners_of_ = ring_.newest();
  FindOwners(*owners_of_);
}

TimePoint Invariants::TimeOfRingAt(size_t node) const {
  const auto outdated = outdated_since_.lower_bound(cluster_->node(node).admin().CurrentTopology()->version);
  return outdated == outdated_since_.end() ? cluster_->world().now() : outdated->second;
}

void Invariants::CatchUp() {
  const auto& writes = workload_->history().writes();
  for (auto next = writes.upper_bound(begun_); next != writes.end(); ++next) {
    begun_ = next->first;
    by_name_.at(next->second.key)->margin.OnBegin(next->second);
  }
}

Invariants::Entry Invariants::Find(ColumnFamily family, const Bytes& key) {
  if (family != ColumnFamily::kObjects && family != ColumnFamily::kHints) return {};
  if (family == ColumnFamily::kObjects) {
    const auto found = keys_.find(key);
    return {found == keys_.end() ? nullptr : &found->second, {}};
  }
  const Result<Hint> hint = ParseHintEntry({key, {}});
  if (!hint) {
    report_({"P3", "", "a hint was stored under a malformed key"});
    return {};
  }
  const auto found = keys_.find(hint->storage_key);
  return {found == keys_.end() ? nullptr : &found->second, hint->owner};
}

// False where a node removes an object that it does not own.
bool Invariants::Reaps(size_t disk, const Key& key) const {
  return cluster_->config().service.reap_interval > Duration(0) && key.IsOwnerOrPending(cluster_->IdOf(disk));
}

void Invariants::OnVisible(size_t disk, const WriteOps& ops) {
  CatchUp();
  LookAtRing();
  if (SimNode& node = cluster_->node(disk); node.disk().loss_is_evident() && node.started() && node.admin().Ready())
    report_({"P30", "", fmt::format("node {} serves, although it can know that its disk has gone back", disk)});
  for (const std::string& wrong : DroppedTooEarly(*cluster_, disk, ops)) report_({"P10", "", wrong});
  for (const WriteOp& op : ops) {
    const Entry entry = Find(op.family, op.key);
    Key* const key = entry.key;
    if (key == nullptr) continue;
    if (op.kind == WriteOp::Kind::kDelete) {
      hints_dropped_ += entry.hint_for ? 1 : 0;
      if (!entry.hint_for && Reaps(disk, *key)) {
        workload_->OnReaped(key->name);
        key->reaped = begun_;
      }
      continue;
    }
    // The same hint may come again before its removal is durable.
    if (entry.hint_for && !key->margin.copies(disk).contains({op.family, op.key})) {
      key->hints_since[{cluster_->IdOf(disk), op.key}] = TimeOfRingAt(disk);
    }
    const SummaryPtr summary = summaries_.Of(op.value);
    if (summary == nullptr) {
      Report(*key, "P3", "an object was stored that does not decode");
      continue;
    }
    for (const auto& [dot, id] : summary->siblings) CheckDot(*key, dot, id);
  }
}

void Invariants::CheckDot(Key& key, const Dot& dot, oracle::WriteId id) {
  const auto [known, fresh] = key.dots.try_emplace(dot, id);
  if (!fresh && known->second != id) {
    return Report(key, "P8", fmt::format("one dot names write {} and write {} (0: a delete)", known->second, id));
  }
  if (!fresh || id == 0) return;
  const auto& writes = workload_->history().writes();
  const auto write = writes.find(id);
  if (write == writes.end() || write->second.key != key.name) {
    return Report(key, "P3", fmt::format("write {} is stored here, which no put to this key wrote", id));
  }
  if (const auto other = key.margin.DotOf(id); other && *other != dot) {
    return Report(key, "P8", fmt::format("write {} was given two dots", id));
  }
  key.margin.OnDot(id, dot);
  if (write->second.outcome == oracle::Outcome::kFailed) {
    Report(key, "P14", fmt::format("write {} is stored although it had failed for certain", id));
  }
}

void Invariants::OnDurable(size_t disk, const WriteOps& ops) {
  CatchUp();
  std::set<Key*> changed;
  struct Removed {
    Key* key;
    Copy hint;
    TimePoint since;
  };
  std::vector<Removed> removed_hints;
  for (const WriteOp& op : ops) {
    // A new node.
    if (op.family == ColumnFamily::kMeta && op.key == "identity") FindNodes();
    const Entry entry = Find(op.family, op.key);
    if (entry.key == nullptr) continue;
    changed.insert(entry.key);
    if (op.kind != WriteOp::Kind::kDelete) {
      Store(disk, op.family, op.key, op.value);
      continue;
    }
    Copies& copies = entry.key->margin.copies(disk);
    const auto gone = copies.find({op.family, op.key});
    if (gone == copies.end()) continue;
    if (entry.hint_for) {
      const TimePoint since = entry.key->hints_since[{cluster_->IdOf(disk), op.key}];
      removed_hints.push_back({entry.key, gone->second, since});
    }
    if (!entry.hint_for && Reaps(disk, *entry.key)) entry.key->margin.OnReaped(*gone->second.summary, nullptr);
    copies.erase(gone);
  }
  for (const auto& [key, hint, since] : removed_hints) CheckRemoved(disk, *key, hint, since);
  // A hint may have replaced a damaged replica until it was delivered.
  for (Key* key : changed) Changed(disk, *key, /*destroyed=*/spoiled_.contains({cluster_->IdOf(disk), key}));
}

void Invariants::Store(size_t disk, ColumnFamily family, const Bytes& key, const Bytes& object) {
  const Entry entry = Find(family, key);
  SummaryPtr summary = summaries_.Of(object);
  if (entry.key == nullptr || summary == nullptr) return;
  if (!entry.hint_for) entry.key->rotten.erase(cluster_->IdOf(disk));
  Copy& copy = entry.key->margin.copies(disk)[{family, key}];
  if (copy.summary && !entry.hint_for && Reaps(disk, *entry.key))
    entry.key->margin.OnReaped(*copy.summary, summary.get());
  copy = {std::move(summary), entry.hint_for};
}

// A hint may go once its owner, or another hint on this disk, has its content. If that node is no owner, or was
// none at any time since the hint came, all owners must have the content: the node gets it from them if it becomes
// an owner again (P10).
void Invariants::CheckRemoved(size_t disk, Key& key, const Copy& hint, TimePoint since) {
  LookAtRing();
  if (Has(disk, key, hint, hint.hint_for)) return;
  const auto gave_up = [&](NodeId heir, std::string_view which) {
    if (IsExcused(key, heir)) return;
    Report(key, "P11",
           fmt::format("node {} gave up a hint for node {}{}, whose disk lacks what was in it", disk, nodes_.at(heir),
                       which));
  };
  const auto outside = key.outside_until.find(hint.hint_for);
  const bool was_outside = outside != key.outside_until.end() && outside->second >= since;
  if (key.IsOwnerOrPending(hint.hint_for) && !was_outside) return gave_up(hint.hint_for, "");
  for (const NodeId owner : key.owners_now) {
    if (!Has(disk, key, hint, owner)) gave_up(owner, ", an owner after " + ToString(hint.hint_for));
  }
}

// The owner's disk may have lost what was delivered, even if the removal of the hint becomes durable only now.
bool Invariants::IsExcused(Key& key, NodeId heir) const {
  const auto node = nodes_.find(heir);
  return node == nodes_.end() || replaced_.contains(node->second) || spoiled_.contains({heir, &key});
}

// On stable storage, or in a hint on this disk for that node. Hints for nodes that no longer own the key go to all
// owners.
bool Invariants::Has(size_t disk, const Key& key, const Copy& hint, NodeId heir) const {
  std::vector<const Summary*> others;
  for (const auto& [entry, copy] : key.margin.copies(disk)) {
    const bool for_all_owners = copy.hint_for && !key.IsOwnerOrPending(copy.hint_for);
    if (copy.hint_for == hint.hint_for || copy.hint_for == heir || for_all_owners) others.push_back(copy.summary.get());
  }
  if (const auto owner = nodes_.find(heir); owner != nodes_.end()) {
    for (const auto& [entry, copy] : key.margin.copies(owner->second)) {
      if (!copy.hint_for) others.push_back(copy.summary.get());
    }
  }
  // A member that leaves hands its hints to others.
  for (size_t other = 0; other < cluster_->size() && IsLeaving(disk); ++other) {
    for (const auto& [entry, copy] : key.margin.copies(other)) {
      if (other != disk && copy.hint_for == heir) others.push_back(copy.summary.get());
    }
  }
  return key.margin.Covers(others, *hint.summary);
}

bool Invariants::IsLeaving(size_t disk) const {
  const Member* member = owners_of_->Find(cluster_->IdOf(disk));
  return member != nullptr && (member->state == MemberState::kLeaving || member->state == MemberState::kLeft);
}

void Invariants::Changed(size_t disk, Key& key, bool destroyed) {
  if (const auto wrong = key.margin.OnChanged(disk, destroyed)) Report(key, wrong->property.c_str(), wrong->what);
}

void Invariants::OnReplaced(size_t disk) {
  CatchUp();
  // A disk that has moved to another host is not lost. One that was restored from a snapshot serves until it is
  // emptied, which counts as another loss.
  const SimDisk& now = cluster_->node(disk).disk();
  if (now.lost() || (replaced_.contains(disk) && now.durable(ColumnFamily::kMeta).empty())) {
    destroyed_.push_back(begun_);
    replaced_.insert(disk);
  }
  FindNodes();
  for (size_t i = 0; i < cluster_->size(); ++i) Rebuild(i);
  for (auto& [storage_key, key] : keys_) key.margin.OnReplaced();
}

void Invariants::Rebuild(size_t disk) {
  for (auto& [storage_key, key] : keys_) key.margin.copies(disk).clear();
  for (const ColumnFamily family : {ColumnFamily::kObjects, ColumnFamily::kHints}) {
    for (const auto& [key, object] : cluster_->node(disk).disk().durable(family)) {
      Store(disk, family, key, object);
    }
  }
}

void Invariants::OnSpoiled(size_t disk, ColumnFamily family, const Bytes& key) {
  CatchUp();
  // A damaged block holds one version of each key, so all its keys count as one loss.
  const std::pair now(disk, cluster_->world().now());
  if (std::exchange(last_spoiled_, now) != now) destroyed_.push_back(begun_);
  const Entry entry = Find(family, key);
  if (entry.key == nullptr) return;
  spoiled_.insert({cluster_->IdOf(disk), entry.key});
  Copies& copies = entry.key->margin.copies(disk);
  if (const auto copy = copies.find({family, key}); copy != copies.end()) {
    if (!entry.hint_for) entry.key->rotten[cluster_->IdOf(disk)] = {copy->second.summary, begun_};
    copies.erase(copy);
  }
  Changed(disk, *entry.key, /*destroyed=*/true);
}

void Invariants::OnForgotten(size_t disk, ColumnFamily family, const Bytes& key, const Bytes& was) {
  CatchUp();
  Key* const known = Find(family, key).key;
  if (known == nullptr || known->always_synced) return;
  const SimDisk::Family& stored = cluster_->node(disk).disk().durable(family);
  const auto found = stored.find(key);
  const SummaryPtr before = summaries_.Of(was), after = found == stored.end() ? nullptr : summaries_.Of(found->second);
  for (const oracle::WriteRecord* write : workload_->history().WritesTo(known->name)) {
    // The deletes that a tombstone stands for are unknown: all may be lost.
    const bool had = write->is_delete || (before != nullptr && known->margin.Knows(*before, write->id));
    const bool has = !write->is_delete && after != nullptr && known->margin.Knows(*after, write->id);
    if (!had || has) continue;
    known->forgotten[write->id].insert(cluster_->IdOf(disk));
    forgot_ = true;
  }
}

std::vector<oracle::WriteId> Invariants::LostInCrashes() const {
  std::vector<oracle::WriteId> lost;
  for (const auto& [storage_key, key] : keys_) {
    for (const auto& [id, nodes] : key.forgotten) {
      if (static_cast<int>(nodes.size()) + DestroyedSince(id) >= w_) lost.push_back(id);
    }
  }
  return lost;
}

void Invariants::CheckInMemory(const Key& key, oracle::WriteId id, int required) {
  if (!key.margin.DotOf(id) || key.reaped >= id) return;
  int holders = 0;
  for (size_t i = 0; i < cluster_->size(); ++i) {
    const SimDisk& disk = cluster_->node(i).disk();
    const auto knows = [&](const Bytes& object) {
      const SummaryPtr summary = summaries_.Of(object);
      return summary != nullptr && key.margin.Knows(*summary, id);
    };
    const SimDisk::Family& objects = disk.applied(ColumnFamily::kObjects);
    const auto replica = objects.find(key.storage_key);
    const bool holds = (replica != objects.end() && knows(replica->second)) ||
                       std::ranges::any_of(disk.applied(ColumnFamily::kHints), [&](const auto& entry) {
                         const Result<Hint> hint = ParseHintEntry({entry.first, {}});
                         return hint && hint->storage_key == key.storage_key && knows(entry.second);
                       });
    holders += holds ? 1 : 0;
  }
  if (holders >= required) return;
  Report(key, "P14", fmt::format("write {} is acknowledged, and {} nodes have it; W is {}", id, holders, w_));
}

// Counts copies of writes that are not yet acknowledged, too.
int Invariants::DestroyedSince(oracle::WriteId id) const {
  return static_cast<int>(std::ranges::count_if(destroyed_, [id](oracle::WriteId begun) { return begun >= id; }));
}

// Last-writer-wins: a node that knows a later write acknowledges from memory, even if that write has been damaged
// on its disk since.
int Invariants::AnsweredFromMemory(const Key& key, oracle::WriteId id) {
  return static_cast<int>(std::ranges::count_if(key.rotten, [&](const auto& entry) {
    const auto& [summary, begun] = entry.second;
    return begun < id && key.margin.IsLater(*summary, id);
  }));
}

void Invariants::OnEnd(const oracle::WriteRecord& write, bool here) {
  CatchUp();
  Key& key = *by_name_.at(write.key);
  key.margin.OnEnd(write, begun_);
  if (write.outcome == oracle::Outcome::kFailed && key.margin.DotOf(write.id)) {
    Report(key, "P14", fmt::format("write {} failed for certain, they say, but it is stored", write.id));
  }
  if (!write.acknowledged() || !here) return;
  const int lost = DestroyedSince(write.id) + AnsweredFromMemory(key, write.id);
  if (const auto wrong = key.margin.OnAcknowledged(write, key.always_synced ? w_ - lost : 0)) {
    return Report(key, wrong->property.c_str(), wrong->what);
  }
  if (!key.always_synced) {
    const auto forgotten = key.forgotten.find(write.id);
    const int by = forgotten == key.forgotten.end() ? 0 : static_cast<int>(forgotten->second.size());
    return CheckInMemory(key, write.id, w_ - lost - by);
  }
  LookAtRing();
  std::vector<size_t> owners;
  for (const NodeId owner : key.owners) {
    if (const auto node = nodes_.find(owner); node != nodes_.end()) owners.push_back(node->second);
  }
  const auto replicas = key.margin.ReplicasOf(write.id, owners);
  if (replicas && *replicas < pw_ - lost) {
    Report(key, "P14", fmt::format("write {} is acknowledged and on {} owners; PW is {}", write.id, *replicas, pw_));
  }
}

}  // namespace dynamo::sim

#include "tests/sim/cluster/test_cluster.h"

#include <algorithm>

#include "node/core/topology/ns_in_use.h"
#include "node/core/topology/preference_list.h"
#include "node/core/version/object_key.h"
#include "node/service/journal/journal_recovery.h"
#include "tests/sim/cluster/ring_watch.h"
#include "tests/sim/names.h"

namespace dynamo::sim {
namespace {

// Nodes answer earlier, unless they crash.
constexpr Duration kCallMax = std::chrono::minutes(1);

}  // namespace

std::vector<std::string> ValuesOf(const Object& object) {
  std::vector<std::string> values;
  for (const Sibling& sibling : object.siblings) {
    if (!sibling.tombstone) values.push_back(sibling.content.value);
  }
  std::ranges::sort(values);
  return values;
}

TestCluster::TestCluster(SimClusterConfig config, uint64_t seed)
    : OwnWorld(seed), SimCluster(&own_world_, std::move(config)) {
  if (this->config().spares < size()) {
    Must(Create());
  } else {
    StartAll();
    for (size_t i = 0; i < size(); ++i) DYNAMO_CHECK(RunUntil([&] { return node(i).started(); }));
  }
}

// ---- Clients

Result<GetReply> TestCluster::Get(size_t at, const ObjectKey& key, const ReadOptions& options) {
  return Await(Get(at, {key, options}, kCallMax));
}

Result<PutReply> TestCluster::Put(size_t at, PutRequest request) {
  return Await(Put(at, std::move(request), kCallMax));
}

Result<PutReply> TestCluster::Put(size_t at, const ObjectKey& key, const std::string& value, const Bytes& context,
                                  const WriteOptions& options) {
  PutRequest request;
  request.key = key;
  request.content.value = value;
  request.context = context;
  request.options = options;
  return Put(at, std::move(request));
}

Status TestCluster::Delete(size_t at, const ObjectKey& key, QuorumValue r) {
  return Delete(at, {key, {}, WithR(r), {}});
}

Status TestCluster::Delete(size_t at, DeleteRequest request) { return Await(Delete(at, std::move(request), kCallMax)); }

Result<FetchReply> TestCluster::Fetch(size_t at, const ObjectKey& key) { return Await(Fetch(at, {key, {}}, kCallMax)); }

Result<UpdateReply> TestCluster::Update(size_t at, const ObjectKey& key, CrdtChange change, const Bytes& context) {
  UpdateRequest request;
  request.key = key;
  request.change = std::move(change);
  request.context = context;
  return Await(Update(at, std::move(request), kCallMax));
}

// ---- Administrators

Result<uint64_t> TestCluster::Change(size_t at, TopologyChange change) {
  return Await(Change(at, std::move(change), kCallMax));
}

Answer<Result<uint64_t>> TestCluster::BeginChange(size_t at, TopologyChange change) {
  return Begin(Change(at, std::move(change), kCallMax));
}

void TestCluster::Decide(WhatToChange what) {
  const std::string operation = NewOperation();
  Result<uint64_t> decided = Fail(Errc::kUnavailable, "no member runs");
  for (size_t attempt = 0; attempt < 100 && !decided; ++attempt) {
    const size_t at = attempt % size();
    if (!node(at).started() || !IsMember(at)) continue;
    decided = Change(at, {operation, {}, what});
    if (!decided) RunFor(std::chrono::seconds(1));
  }
  Must(std::move(decided));
}

Member TestCluster::MemberOf(size_t index) {
  const NodeInfo& self = node(index).config().service.self;
  return {.id = IdOf(index), .name = self.name, .zone = self.zone};
}

ChangeMembers TestCluster::Joining(const std::vector<size_t>& nodes) {
  ChangeMembers change;
  for (const size_t index : nodes) change.join.push_back(MemberOf(index));
  return change;
}

ChangeMembers TestCluster::Leaving(const std::vector<size_t>& nodes) {
  ChangeMembers change;
  for (const size_t index : nodes) change.leave.push_back(IdOf(index));
  return change;
}

bool TestCluster::AwaitAgreed(std::vector<size_t> nodes) {
  if (nodes.empty()) {
    for (size_t i = 0; i < size(); ++i) nodes.push_back(i);
  }
  return RunUntil([&] {
    return std::ranges::all_of(nodes, [&](size_t index) {
      if (!node(index).started() || !node(index).start_outcome()) return false;
      const auto first = TopologyAt(nodes[0]), held = TopologyAt(index);
      return held != nullptr && *held == *first;
    });
  });
}

std::string TestCluster::AwaitRest() {
  std::string why;
  // The check takes longer than the events.
  for (int seconds = 0; seconds < 600; ++seconds) {
    why = WhyRingMoves(*this);
    if (const auto unowned = why.empty() ? Unowned(*this) : std::vector<std::string>(); !unowned.empty()) {
      why = unowned.front();
    }
    if (why.empty()) return why;
    RunFor(std::chrono::seconds(1));
  }
  return why;
}

bool TestCluster::AwaitState(const std::vector<size_t>& nodes, std::string_view state) {
  return RunUntil([&] {
    return std::ranges::all_of(
        nodes, [&](size_t index) { return node(index).started() && node(index).admin().Identity().state == state; });
  });
}

// ---- Faults

void TestCluster::CutOff(const std::vector<size_t>& nodes) {
  for (size_t a = 0; a < size(); ++a) {
    for (size_t b = 0; b < size(); ++b) {
      const bool here = std::ranges::find(nodes, a) != nodes.end(), there = std::ranges::find(nodes, b) != nodes.end();
      if (here != there) network().Cut(node(a).config().host, node(b).config().host);
    }
  }
}

void TestCluster::CutLink(size_t one, size_t other) {
  network().Cut(node(one).config().host, node(other).config().host);
  network().Cut(node(other).config().host, node(one).config().host);
  const auto knows = [this](size_t at, size_t of) {
    return node(at).service().view()->reached_by_others.contains(IdOf(of));
  };
  DYNAMO_CHECK(RunUntil([&] { return knows(one, other) && knows(other, one); }));
}

void TestCluster::Crash(const std::vector<size_t>& nodes) {
  for (const size_t index : nodes) node(index).Crash();
  const bool known = RunUntil([&] {
    for (size_t i = 0; i < size(); ++i) {
      const ClusterViewPtr view = node(i).running() ? node(i).service().view() : nullptr;
      if (view && std::ranges::any_of(nodes, [&](size_t index) { return view->IsUp(IdOf(index)); })) return false;
    }
    return true;
  });
  DYNAMO_CHECK(known);
}

void TestCluster::StartAll() {
  for (size_t i = 0; i < size(); ++i) {
    if (!node(i).running()) node(i).Start();
  }
}

void TestCluster::LoseObjects(size_t index) {
  if (node(index).running()) node(index).Crash();
  WriteOps ops;
  for (const auto& [key, object] : node(index).disk().applied(ColumnFamily::kObjects)) {
    ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kObjects, key, {}});
  }
  // A copy is never without its stub, unless the next start knows of a loss.
  const auto [copies, end_of_copies] = RangeOfCopies(node(index).disk());
  for (const auto& [key, entry] : node(index).disk().applied(ColumnFamily::kNames)) {
    if (key >= copies && key < end_of_copies) ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kNames, key, {}});
  }
  // As with a dropped table, the next start does not trust its journals.
  ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kMeta, kJournalEpochKey, {}});
  node(index).disk().Apply(ops);
}

// ---- Disks

std::vector<size_t> TestCluster::WalkOf(const ObjectKey& key) {
  const auto topology = NewestTopology();
  const PartitionId partition = PartitionOf(PositionOf(key, topology->ring_seed), topology->partitions);
  const PreferenceList list = WalkRing(*topology, partition, PlacedBy(topology->types.at(key.type)));
  std::vector<size_t> walk;
  for (const std::vector<NodeId>* nodes : {&list.owners, &list.fallbacks}) {
    for (const NodeId id : *nodes) walk.push_back(FindNode(id).value());
  }
  return walk;
}

const Bytes* TestCluster::StoredAt(size_t index, const ObjectKey& key) {
  return ObjectOn(node(index).disk(), StorageKey(key));
}

size_t TestCluster::Copies(const ObjectKey& key) {
  const Bytes storage_key = StorageKey(key);
  size_t copies = 0;
  for (size_t i = 0; i < size(); ++i) {
    if (!IsOut(i)) copies += node(i).disk().applied(ColumnFamily::kObjects).count(storage_key);
  }
  return copies;
}

uint64_t TestCluster::Sample(std::string_view name) {
  uint64_t sum = 0;
  for (size_t i = 0; i < size(); ++i) {
    if (!node(i).running()) continue;
    for (const auto& sample : node(i).metrics().Collect()) {
      if (sample.name == name && sample.counter != nullptr) sum += sample.counter->value();
    }
  }
  return sum;
}

}  // namespace dynamo::sim

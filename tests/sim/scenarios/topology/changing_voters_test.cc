// Members, and with them voters, change, and bucket types are created, while nodes crash and the network partitions,
// drops, duplicates and reorders messages. Each epoch has one topology, no acknowledged change is lost, and all members
// agree in the end. Partitions change owners here without any copy.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <iostream>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster/ring_watch.h"
#include "tests/sim/cluster/test_cluster.h"
#include "tests/sim/scenarios/configs.h"

namespace dynamo::sim {
namespace {

class ChangingVoters {
 public:
  explicit ChangingVoters(uint64_t seed)
      : cluster_(WithoutTransfers(3 + seed % 3, 3), seed),
        watch_(&cluster_,
               [](const oracle::Violation& found) { ADD_FAILURE() << found.property << ": " << found.what; }),
        rng_(cluster_.world().MakeRng("administrators")) {
    NetworkConfig& network = cluster_.network().config();
    network.drop = 0.02;
    network.duplicate = 0.05;
    network.reorder = 0.05;
  }

  void Run() {
    for (int step = 0; step < 150; ++step) {
      const size_t at = rng_.Below(cluster_.size());
      Break(at);
      if (cluster_.node(at).started() && cluster_.node(at).start_outcome()) Administer(at);
      cluster_.RunFor(Duration(rng_.Between(1'000, 400'000)));
      watch_.Look();
    }
    cluster_.network().HealAll();
    cluster_.StartAll();
    cluster_.RunFor(std::chrono::seconds(20));
    EndChange();
    watch_.Look();
    Judge();
  }
  size_t acknowledged() const { return acknowledged_; }
  size_t voters_seen() const { return voters_seen_.size(); }

 private:
  void Break(size_t at) {
    const uint64_t what = rng_.Below(12);
    SimNode& node = cluster_.node(at);
    if (what == 0 && node.running()) node.Crash();
    if (what <= 3 && !node.running()) node.Start();
    if (what == 4) cluster_.CutOff({at});
    if (what >= 5 && what <= 7) cluster_.network().HealAll();
  }

  void Administer(size_t at) {
    const auto topology = cluster_.TopologyAt(at);
    if (!topology) return;
    voters_seen_.insert(topology->voters);
    if (rng_.Chance(0.2)) return CreateType(at, *topology);
    if (rng_.Chance(0.5)) {
      if (!topology->pending.empty()) TakeSomeOver(at, *topology);
      for (const Member& member : topology->members) {
        if (member.state == MemberState::kLeaving) cluster_.BeginChange(at, {"", {}, FinishLeaving{member.id}});
      }
      return;
    }
    const size_t other = rng_.Below(cluster_.size());
    const uint64_t what = rng_.Below(4);
    if (what == 0) Ask(at, cluster_.Joining({other}));
    if (what == 1) Ask(at, cluster_.Leaving({other}));
    if (what == 2) Ask(at, ChangeMembers{{}, {}, {{cluster_.IdOf(other), 2}}});
    if (what == 3 && rng_.Chance(0.3)) Ask(at, CancelChange{});
  }

  void Ask(size_t at, TestCluster::WhatToChange what) {
    const std::string id = cluster_.NewOperation();
    asked_[id].push_back(cluster_.BeginChange(at, {id, {}, std::move(what)}));
  }

  // A third of these repeat an earlier operation.
  void CreateType(size_t at, const Topology& topology) {
    const uint64_t number = types_ > 0 && rng_.Chance(0.33) ? rng_.Below(types_) : types_++;
    const std::string name = "type-" + std::to_string(number);
    std::optional<uint64_t> epoch;
    if (rng_.Chance(0.5)) epoch = topology.version.epoch;
    asked_[name].push_back(cluster_.BeginChange(at, {name, epoch, CreateBucketType{name, {}}}));
  }

  void TakeSomeOver(size_t at, const Topology& topology) {
    FinishTransfer some{topology.change_since, {}};
    for (PartitionId partition = 0; partition < topology.partitions; ++partition) {
      if (rng_.Chance(0.3)) some.partitions.push_back(partition);
    }
    if (!some.partitions.empty()) cluster_.BeginChange(at, {"", {}, some});
  }

  // By the newest topology.
  std::vector<size_t> Members() {
    std::vector<size_t> members;
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (cluster_.IsMember(i)) members.push_back(i);
    }
    return members;
  }

  void EndChange() {
    ASSERT_TRUE(cluster_.AwaitAgreed(Members())) << "no agreement after heal";
    const auto topology = cluster_.NewestTopology();
    const auto stays = std::ranges::find(topology->members, MemberState::kNormal, &Member::state);
    const size_t at = cluster_.FindNode(stays->id).value();
    if (!topology->pending.empty()) {
      FinishTransfer all{topology->change_since, {}};
      for (PartitionId partition = 0; partition < topology->partitions; ++partition) {
        all.partitions.push_back(partition);
      }
      Must(cluster_.Change(at, {"", {}, all}));
    }
    const auto before = cluster_.TopologyAt(at);  // Each member that leaves makes another epoch.
    for (const Member& member : before->members) {
      if (member.state == MemberState::kLeaving) Must(cluster_.Change(at, {"", {}, FinishLeaving{member.id}}));
    }
    ASSERT_TRUE(cluster_.AwaitAgreed(Members())) << "no agreement at the end";
  }

  void Judge() {
    const auto topology = cluster_.NewestTopology();
    EXPECT_EQ(topology->change_since, 0u);
    EXPECT_EQ(topology->voters, ChooseVoters(topology->members));
    for (const Member& member : topology->members) {
      const bool gone = topology->StatusOf(member.id) == MembershipStatus::kRemoved;
      EXPECT_EQ(topology->current.TokensOf(member.id) == 0, gone) << member.name;
    }
    for (const auto& [id, answers] : asked_) {
      std::set<uint64_t> epochs;
      for (const auto& answer : answers) {
        if (answer->has_value() && answer->value()) epochs.insert(*answer->value());
      }
      if (epochs.empty()) continue;
      ++acknowledged_;
      EXPECT_THAT(epochs, testing::SizeIs(1)) << id;
      EXPECT_LE(*epochs.begin(), topology->version.epoch) << id << " was acknowledged and is lost";
      if (id.starts_with("type-")) EXPECT_TRUE(topology->types.contains(id)) << id << " was acknowledged and is lost";
      const auto made = std::ranges::find(topology->operations, id, &TopologyOperation::id);
      if (made != topology->operations.end()) EXPECT_EQ(made->epoch, *epochs.begin()) << id;
    }
  }

  TestCluster cluster_;
  RingWatch watch_;
  Rng rng_;
  uint64_t types_ = 0;
  std::map<std::string, std::vector<Answer<Result<uint64_t>>>> asked_;  // By operation.
  std::set<std::vector<NodeId>> voters_seen_;
  size_t acknowledged_ = 0;
};

TEST(ChangingVoters, KeepOneTopologyPerEpochAndAcknowledgedChanges) {
  size_t acknowledged = 0, voters = 0;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    ChangingVoters cluster(seed);
    cluster.Run();
    acknowledged += cluster.acknowledged();
    voters += cluster.voters_seen();
  }
  std::cout << acknowledged << " changes acknowledged, " << voters << " sets of voters seen\n";
  EXPECT_GT(acknowledged, 100u);
  EXPECT_GT(voters, 24u);
}

}  // namespace
}  // namespace dynamo::sim

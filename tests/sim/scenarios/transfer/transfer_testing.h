// A cluster whose partitions move between owners.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {

// Three members, and node 3, which joins them.
class TransferTest : public testing::Test {
 protected:
  static constexpr int kKeys = 160;

  static SimClusterConfig ThreeAndASpare() {
    SimClusterConfig config = Nodes(4);
    config.spares = 1;
    config.partitions = 8;
    config.service.transfer_chunk_bytes = 500;
    config.disk.compactions = 0;
    return config;
  }
  explicit TransferTest(const SimClusterConfig& config = ThreeAndASpare()) : cluster_(config) {}

  void PutAll(const std::string& value = "milk") {
    for (int i = 0; i < kKeys; ++i) Must(cluster_.Put(0, NumberedKey(i), value));
    cluster_.RunFor(std::chrono::seconds(2));
  }
  void Grow() { Must(cluster_.Change(0, cluster_.Joining({3}))); }
  bool HasMoved() { return cluster_.NewestTopology()->change_since == 0; }
  void RunUntilMoved(Duration limit = std::chrono::seconds(60)) {
    EXPECT_TRUE(cluster_.RunUntil([this] { return HasMoved(); }, limit));
  }
  // From now on nodes copy, and propose no change of ownership.
  void HoldOwnership() {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      ShardOf(cluster_, i).transfer().OnCovered([](uint64_t, const std::vector<PartitionId>&) {});
    }
  }
  void GoOn() {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      ShardOf(cluster_, i).transfer().OnCovered([this, i](uint64_t since, std::vector<PartitionId> partitions) {
        cluster_.BeginChange(i, {"", {}, FinishTransfer{since, std::move(partitions)}});
      });
    }
  }

  std::set<Bytes> KeysAt(size_t node) {
    std::set<Bytes> keys;
    for (const auto& [key, object] : cluster_.node(node).disk().applied(ColumnFamily::kObjects)) keys.insert(key);
    return keys;
  }
  // All owners of a key store it, with equal bytes, and no other node does.
  void ExpectAllInPlace() {
    const auto in_place = [this](int number) {
      const std::vector<size_t> walk = cluster_.WalkOf(NumberedKey(number));
      std::set<Bytes> states;
      for (size_t place = 0; place < 3; ++place) {
        const Bytes* stored = cluster_.StoredAt(walk[place], NumberedKey(number));
        states.insert(stored == nullptr ? "" : *stored);
      }
      return states.size() == 1 && !states.contains("") && cluster_.Copies(NumberedKey(number)) == 3;
    };
    cluster_.RunFor(std::chrono::seconds(20));
    for (int i = 0; i < kKeys; ++i) EXPECT_TRUE(in_place(i)) << i;
  }
  uint64_t SampleAt(size_t node, const std::string& name) {
    return cluster_.node(node).metrics().counter(name, "").value();
  }

  TestCluster cluster_;
};

}  // namespace dynamo::sim

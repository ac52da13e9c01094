// What each choice of N, R and W gives and costs (docs: consistency).
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <iostream>
#include <vector>

#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::Not;

struct Quorums {
  uint32_t r, w;
  bool sloppy = true;

  ReadOptions reading() const {
    ReadOptions options = WithR(QuorumValue::Number(r));
    options.sloppy_quorum = sloppy;
    return options;
  }
  WriteOptions writing() const {
    WriteOptions options = WithW(QuorumValue::Number(w));
    options.dw = options.w;
    options.sloppy_quorum = sloppy;
    return options;
  }
};

// ---- The configurations of section 4.5 under failures: which requests succeed, with N=3.
//
// Strict: a get succeeds if and only if R owners are up, a put if and only if W are. Sloppy: a put succeeds if W
// distinct nodes can be reached; a get of what all owners had before the failure still needs R owners, since a
// fallback does not have it.

struct Cell {
  bool get, put;
};

// One row: a configuration and the expected result for each situation.
struct Row {
  Quorums quorums;
  // 3 nodes with 0, 1, 2 down; 5 nodes with 0, 1, 2 owners down.
  Cell expected[6];
};

constexpr Cell kBoth{true, true}, kGet{true, false}, kPut{false, true}, kNone{false, false};

constexpr Row kTable[] = {
    {{2, 2, false}, {kBoth, kBoth, kNone, kBoth, kBoth, kNone}},
    {{2, 2, true}, {kBoth, kBoth, kNone, kBoth, kBoth, kPut}},
    {{3, 1, false}, {kBoth, kPut, kPut, kBoth, kPut, kPut}},
    {{3, 1, true}, {kBoth, kPut, kPut, kBoth, kPut, kPut}},
    {{1, 3, false}, {kBoth, kGet, kGet, kBoth, kGet, kGet}},
    {{1, 3, true}, {kBoth, kGet, kGet, kBoth, kBoth, kBoth}},
    {{3, 3, false}, {kBoth, kNone, kNone, kBoth, kNone, kNone}},
    {{3, 3, true}, {kBoth, kNone, kNone, kBoth, kPut, kPut}},
    {{1, 1, false}, {kBoth, kBoth, kBoth, kBoth, kBoth, kBoth}},
    {{1, 1, true}, {kBoth, kBoth, kBoth, kBoth, kBoth, kBoth}},
};

// The rule as code, to check the table itself.
Cell Rule(const Quorums& quorums, size_t nodes, uint32_t down) {
  const uint32_t owners_up = 3 - down;
  const uint32_t reachable = std::min<uint32_t>(3, static_cast<uint32_t>(nodes) - down);
  return {owners_up >= quorums.r, (quorums.sloppy ? reachable : owners_up) >= quorums.w};
}

struct Situation {
  size_t nodes;
  uint32_t down;
};
constexpr Situation kSituations[] = {{3, 0}, {3, 1}, {3, 2}, {5, 0}, {5, 1}, {5, 2}};

class QuorumTable : public testing::TestWithParam<int> {};

TEST_P(QuorumTable, RequestsSucceedExactlyWithTheirQuorum) {
  const Situation situation = kSituations[GetParam()];
  std::cout << fmt::format("{} nodes, {} owners down\n", situation.nodes, situation.down);
  SimClusterConfig config;
  config.nodes = situation.nodes;
  for (const Row& row : kTable) {
    TestCluster cluster(config);
    Must(cluster.Put(0, kKey, "before", {}, WithW(QuorumValue::All())));
    const std::vector<size_t> walk = cluster.WalkOf(kKey);
    cluster.Crash({walk.begin(), walk.begin() + situation.down});
    // With five nodes no owner.
    const auto get = cluster.Get(walk.back(), kKey, row.quorums.reading());
    const auto put = cluster.Put(walk.back(), kKey, "after", {}, row.quorums.writing());
    const Cell expected = row.expected[GetParam()];
    const std::string name =
        fmt::format("(3,{},{}) {}", row.quorums.r, row.quorums.w, row.quorums.sloppy ? "sloppy" : "strict");
    std::cout << fmt::format("  {:15}  get {:6}  put {:6}\n", name, get ? "ok" : ErrcName(get.error().code),
                             put ? "ok" : ErrcName(put.error().code));
    EXPECT_EQ(get.has_value(), expected.get) << name << ": " << (get ? "" : get.error().message);
    EXPECT_EQ(put.has_value(), expected.put) << name << ": " << (put ? "" : put.error().message);
    const Cell rule = Rule(row.quorums, situation.nodes, situation.down);
    EXPECT_EQ(rule.get, expected.get) << name;
    EXPECT_EQ(rule.put, expected.put) << name;
  }
}

INSTANTIATE_TEST_SUITE_P(Situations, QuorumTable, testing::Range(0, 6));

// ---- What they promise to readers, and what they do not.

TEST(Quorums, OverlappingQuorumsReadAcknowledgedWrites) {
  const Quorums quorums{2, 2};
  TestCluster cluster;
  Bytes context;
  for (size_t round = 0; round < 20; ++round) {
    const std::string value = "round " + std::to_string(round);
    Must(cluster.Put(round % 3, kKey, value, context, quorums.writing()));
    for (size_t node = 0; node < 3; ++node) {
      const GetReply after = Must(cluster.Get(node, kKey, quorums.reading()));
      EXPECT_THAT(ValuesOf(after.object), ElementsAre(value)) << "at node " << node;
      context = after.context;
    }
  }
}

TEST(Quorums, ReadsWithROneAndWOneCanBeStale) {
  const Quorums quorums{1, 1};
  TestCluster cluster;
  const Bytes old = Must(cluster.Put(0, kKey, "old", {}, WithW(QuorumValue::All()))).context;
  // The others accept a write that it misses.
  cluster.CutOff({0});
  cluster.RunFor(std::chrono::seconds(30));
  Must(cluster.Put(1, kKey, "new", old, quorums.writing()));
  EXPECT_THAT(cluster.Read(0, kKey, quorums.reading()), ElementsAre("old"));
  // The hint arrives after the partition.
  cluster.network().HealAll();
  cluster.RunFor(std::chrono::seconds(60));
  EXPECT_THAT(cluster.Read(0, kKey, quorums.reading()), ElementsAre("new"));
}

TEST(Quorums, WriteWithWOneIsLostWithItsOnlyDisk) {
  TestCluster cluster;
  cluster.CutOff({0});
  cluster.RunFor(std::chrono::seconds(30));
  Must(cluster.Put(0, kKey, "alone", {}, Quorums{3, 1}.writing()));
  // The disk is lost before the node could send the write, and the node never returns.
  cluster.node(0).Crash();
  cluster.network().HealAll();
  cluster.RunFor(std::chrono::seconds(60));
  EXPECT_THAT(cluster.Read(1, kKey), Not(Contains("alone")));
}

TEST(Quorums, WriteWithWTwoSurvivesADestroyedDisk) {
  TestCluster cluster;
  Must(cluster.Put(0, kKey, "kept", {}, Quorums{2, 2}.writing()));
  cluster.Crash({0});
  EXPECT_THAT(cluster.Read(1, kKey), Contains("kept"));
}

}  // namespace
}  // namespace dynamo::sim

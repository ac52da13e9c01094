// Reads that ask only R owners, beside changes of the ring and missed writes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "node/service/base/replica_range.h"
#include "node/service/shard/shard.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

// A question is delayed while its key moves to other nodes. Returns how many existing keys the owner calls absent.
int AbsentByLateQuestions(std::string_view planted) {
  SimClusterConfig config;
  config.nodes = 6;
  config.spares = 3;
  config.planted = planted;
  TestCluster cluster(config);
  LocalShard& asker = cluster.node(0).service().shard(0).context();
  peer::CopiesGet late;
  ToProto(asker, {0, 0}, late.mutable_range());
  late.set_may_wait(true);
  for (size_t i = 0; i < kCopiesMax; ++i) {
    const ObjectKey key{"siblings", "b", std::to_string(i)};
    Must(cluster.Put(0, key, "value", {}, WithW(QuorumValue::All())));
    AppendCopyQuestion({cluster.StorageKey(key).substr(kHash128Bytes)}, late.mutable_questions());
  }
  Must(cluster.Change(0, cluster.Joining({3, 4, 5})));
  EXPECT_EQ(cluster.AwaitRest(), "");
  const auto answer =
      Must(cluster.Await(asker.peers.Call<peer::Copies>(cluster.IdOf(1), late, asker.ReplicaDeadline())));
  int absent = 0;
  for (ByteReader in(answer.copies()); in.remaining() > 0;) {
    const OwnerCopy copy = ReadOwnerCopy(in);
    absent += copy.kind == OwnerCopy::Kind::kKnown && copy.digest == Hash128{};
  }
  return absent;
}

TEST(OwnerCopies, FormerOwnerDoesNotCallAKeyAbsent) {
  EXPECT_EQ(AbsentByLateQuestions(kNoBug), 0);
  EXPECT_GT(AbsentByLateQuestions("copy-at-another-topology"), 0);
}

// One node has missed creations, updates and deletions, and only reads repair it. Returns the number of stale reads.
int StaleReadsAfterMissedWrites(uint64_t seed, std::string_view planted) {
  constexpr size_t kMissedKeys = 60;
  SimClusterConfig config;
  config.nodes = 5;
  config.shards = 1 + seed % 2;
  config.disk.memory_misses = static_cast<double>(seed % 3) / 2;
  config.service.hint_bytes_max = 0;
  config.service.anti_entropy_interval = Duration(0);
  config.planted = planted;
  TestCluster cluster(config, seed);
  const auto key = [](size_t i) { return ObjectKey{"siblings", "b", std::to_string(i)}; };
  const auto is_deleted = [](size_t i) { return i % 3 == 2; };
  for (size_t i = 0; i < kMissedKeys; ++i) {
    if (i % 3 != 0) Must(cluster.Put(0, key(i), "old", {}, WithW(QuorumValue::All())));
  }
  cluster.Crash({4});
  for (size_t i = 0; i < kMissedKeys; ++i) {
    const size_t owner = std::min(cluster.WalkOf(key(i))[0], cluster.WalkOf(key(i))[1]);
    Must(cluster.Replace(owner, key(i), "new"));
    if (is_deleted(i)) Must(cluster.Delete(owner, key(i), QuorumValue::Number(2)));
  }
  cluster.StartAll();
  EXPECT_TRUE(cluster.AwaitWhole());
  int stale = 0;
  for (size_t i = 0; i < kMissedKeys; ++i) {
    const auto expected = is_deleted(i) ? std::vector<std::string>() : std::vector<std::string>{"new"};
    stale += cluster.Read(i % cluster.size(), key(i)) != expected;
  }
  return stale;
}

TEST(OwnerCopies, EveryNodeReadsWhatWOwnersHaveAcknowledged) {
  for (uint64_t seed = 1; seed <= 12; ++seed) EXPECT_EQ(StaleReadsAfterMissedWrites(seed, kNoBug), 0) << seed;
  EXPECT_GT(StaleReadsAfterMissedWrites(1, "copies-not-compared"), 0);
  EXPECT_GT(StaleReadsAfterMissedWrites(1, "one-copy-too-few"), 0);
}

}  // namespace
}  // namespace dynamo::sim

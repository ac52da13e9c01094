// The rules J1 to J8 of docs/dev/anti-entropy.md: after a pull, an owner has all that the other owner had before.
#include "node/service/replica/batched_merge.h"
#include "tests/sim/names.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

// Three owners that have current cursors for each other. All keys are of the first partition, and objects travel only
// by the pulls of the test.
class PullingCluster : public TestCluster {
 public:
  explicit PullingCluster(std::string_view bug) : TestCluster(ConfigWith(bug)) {
    for (int number = 0; keys_.size() < 100; ++number) {
      const KeyPtr key = PlaceOnRing(NumberedKey(number), *NewestTopology());
      if (key->partition == 0) keys_.push_back(key);
    }
    std::ranges::sort(keys_, {}, &PlacedKey::storage_key);
    Must(Put(0, kKey, "milk", {}, kByAll));
    object = *StoredAt(0, kKey);
    for (size_t to = 0; to < size(); ++to) {
      for (const size_t from : {(to + 1) % 3, (to + 2) % 3}) EXPECT_TRUE(Pull(to, from));
    }
    RunFor(6s);
  }

  // They ascend on the ring.
  const KeyPtr& key(size_t number) const { return keys_.at(number); }
  bool Has(size_t at, size_t number) { return StoredAt(at, key(number)->key) != nullptr; }
  LocalShard* shard(size_t at) { return &ShardOf(*this, at).context(); }
  template <class T>
  T On(size_t at, Async<T> call) {
    return world().Await(node(at).scope(0), std::move(call));
  }

  void Store(size_t at, size_t number) { Must(On(at, MergeInBatches(shard(at), {{key(number), object}})).front()); }
  void Lose(size_t at, size_t number) {
    const auto removed = On(at, shard(at)->store.RemoveAll({{key(number), object}}, [](const auto&) { return true; }));
    EXPECT_EQ(removed.front(), Removal::kRemoved);
  }
  Async<bool> BeginPull(size_t to, size_t from) {
    return ShardOf(*this, to).anti_entropy().FetchAllOf({0, 3}, IdOf(from));
  }
  bool Pull(size_t to, size_t from) { return On(to, BeginPull(to, from)); }
  bool PullBrings(size_t to, size_t from, size_t number) { return Pull(to, from) && Has(to, number); }
  void Restart(size_t at) {
    if (node(at).running()) node(at).Crash();
    node(at).Start();
    EXPECT_TRUE(AwaitWhole());
  }

  Bytes object;

 private:
  static SimClusterConfig ConfigWith(std::string_view bug) {
    SimClusterConfig config = Nodes(3);
    config.planted = bug;
    config.runs_other_releases = false;
    config.disk.memory_misses = 0;
    config.service.anti_entropy_interval = Duration(0);
    config.service.anti_entropy_bytes_max = 1;
    config.service.journal_bytes_min = 1000;
    return config;
  }

  std::vector<KeyPtr> keys_;
};

void JournalsHoldOnlyWithout(std::string_view bug, bool (*holds)(PullingCluster&)) {
  for (const std::string_view planted : {kNoBug, bug}) {
    PullingCluster cluster(planted);
    EXPECT_EQ(holds(cluster), planted == kNoBug) << planted;
  }
}

TEST(Journals, PassOnWhatAPullHasBrought) {
  JournalsHoldOnlyWithout("repair-not-journaled", [](PullingCluster& cluster) {
    cluster.Store(0, 1);
    return cluster.PullBrings(1, 0, 1) && cluster.PullBrings(2, 1, 1);
  });
}

TEST(Journals, AWriteThatMayHaveFailedIsFetched) {
  JournalsHoldOnlyWithout("failed-write-has-digest", [](PullingCluster& cluster) {
    cluster.Store(0, 1);
    Bytes notes;
    const WriteOps ops{{WriteOp::Kind::kPut, ColumnFamily::kObjects, cluster.key(1)->storage_key, cluster.object}};
    const Error failure{Errc::kInternal, "the disk has failed"};
    cluster.shard(1)->journal.Note(*cluster.key(1), ops, &notes);
    cluster.shard(1)->journal.OnWritten(notes, &failure);
    return cluster.PullBrings(1, 0, 1);
  });
}

TEST(Journals, HaveTheLastWritesBeforeACrash) {
  JournalsHoldOnlyWithout("tail-not-read", [](PullingCluster& cluster) {
    cluster.Store(0, 1);
    Must(cluster.Put(0, kKey, "synced", {}, kByAll));
    cluster.RunFor(50ms);
    cluster.Restart(0);
    const uint64_t scanned = cluster.node(0).disk().scanned_bytes(ColumnFamily::kObjects);
    const bool brings = cluster.PullBrings(1, 0, 1);
    EXPECT_LE(cluster.node(0).disk().scanned_bytes(ColumnFamily::kObjects) - scanned, cluster.object.size());
    return brings;
  });
}

TEST(Journals, ACursorOfAnotherHistoryIsNotTrusted) {
  JournalsHoldOnlyWithout("cursor-without-checksum", [](PullingCluster& cluster) {
    cluster.Store(0, 1);
    cluster.RunFor(6s);
    JournalPosition other = cluster.shard(0)->journal.StoredHead(0);
    ++other.checksum;
    cluster.shard(1)->journal.Change(0).cursors[cluster.IdOf(0)].position = other;
    return cluster.PullBrings(1, 0, 1);
  });
}

TEST(Journals, AnOwnerThatIsTooLateWalks) {
  JournalsHoldOnlyWithout("journal-hole-ignored", [](PullingCluster& cluster) {
    for (size_t number = 0; number < 90; ++number) cluster.Store(0, number);
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.shard(0)->journal.StateOf(0).trimmed > 0; }));
    cluster.RunFor(30s);
    cluster.Store(0, 99);
    return cluster.PullBrings(1, 0, 0);
  });
}

TEST(Journals, ABulkLoadReachesTheOtherOwners) {
  JournalsHoldOnlyWithout("bulk-load-keeps-journal", [](PullingCluster& cluster) {
    // A bulk load takes only keys that are known to be absent.
    cluster.On(0, cluster.shard(0)->replica.Read(cluster.key(1))).value();
    BulkLoad load(cluster.shard(0));
    Must(cluster.On(0, load.Add({{cluster.key(1), cluster.object}})));
    EXPECT_THAT(Must(cluster.On(0, load.Finish([] { return true; }))), ::testing::IsEmpty());
    return cluster.PullBrings(1, 0, 1);
  });
}

TEST(Journals, WritesOfAReleaseWithoutJournalsReachTheOtherOwners) {
  JournalsHoldOnlyWithout("journal-outlives-other-release", [](PullingCluster& cluster) {
    cluster.node(0).Crash();
    Rng rng(1);
    RunReleaseWithoutNames(&cluster.node(0).disk(), &rng);
    cluster.node(0).disk().ChangeOffline(
        {{WriteOp::Kind::kPut, ColumnFamily::kObjects, cluster.key(1)->storage_key, cluster.object}});
    cluster.Restart(0);
    return cluster.PullBrings(1, 0, 1);
  });
}

TEST(Journals, APullThatFailsIsRepeated) {
  JournalsHoldOnlyWithout("cursor-before-objects", [](PullingCluster& cluster) {
    // A full owner asks only for tombstones, and this one has no space even for those.
    Must(cluster.Delete(0, kKey));
    cluster.object = *cluster.StoredAt(0, kKey);
    cluster.RunFor(1s);
    cluster.Store(0, 1);
    cluster.node(1).disk().SetLittleSpace(0);
    EXPECT_FALSE(cluster.Pull(1, 0));
    cluster.node(1).disk().SetLittleSpace(std::nullopt);
    cluster.RunFor(10s);
    return cluster.PullBrings(1, 0, 1);
  });
}

TEST(Journals, AKeyThatCannotBeReadIsTriedAgain) {
  JournalsHoldOnlyWithout("failed-key-forgotten", [](PullingCluster& cluster) {
    cluster.Store(0, 1);
    Must(cluster.On(0, cluster.shard(0)->journal.CloseAllAndSync()));
    const Bytes& name = cluster.key(1)->storage_key;
    cluster.node(0).disk().Rot(ColumnFamily::kObjects, name, name + '\0');
    if (cluster.Pull(1, 0)) return false;
    cluster.node(0).disk().Mend();
    return cluster.PullBrings(1, 0, 1);
  });
}

TEST(Journals, AnOwnerFetchesAgainWhatItHasLost) {
  JournalsHoldOnlyWithout("cursors-outlive-loss", [](PullingCluster& cluster) {
    cluster.Store(0, 1);
    EXPECT_TRUE(cluster.PullBrings(1, 0, 1));
    cluster.Lose(1, 1);
    return cluster.PullBrings(1, 0, 1);
  });
}

TEST(Journals, AnOwnerDoesNotPassOverWhatItHasLost) {
  JournalsHoldOnlyWithout("entries-outlive-loss", [](PullingCluster& cluster) {
    cluster.Store(1, 1);
    EXPECT_TRUE(cluster.PullBrings(2, 1, 1));
    cluster.Lose(1, 1);
    EXPECT_TRUE(cluster.Pull(1, 0));
    EXPECT_TRUE(cluster.PullBrings(0, 2, 1));
    return cluster.PullBrings(1, 0, 1);
  });
}

TEST(Journals, AWriteBehindAWalkIsFetchedByTheNextPull) {
  JournalsHoldOnlyWithout("cursor-after-walk", [](PullingCluster& cluster) {
    for (size_t number = 1; number < 20; ++number) cluster.Store(0, number);
    cluster.shard(1)->journal.Change(0).cursors.clear();
    const Answer<bool> walked = cluster.Begin(cluster.BeginPull(1, 0));
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.Has(1, 2); }));
    cluster.Store(0, 0);
    EXPECT_FALSE(walked->has_value());
    EXPECT_TRUE(cluster.RunUntil([&] { return walked->has_value(); }));
    return cluster.PullBrings(1, 0, 0);
  });
}

TEST(Journals, AnAwaitedPullBringsTheLatestWrite) {
  JournalsHoldOnlyWithout("pull-leaves-chunk-open", [](PullingCluster& cluster) {
    cluster.Store(0, 1);
    return cluster.PullBrings(1, 0, 1);
  });
}

}  // namespace
}  // namespace dynamo::sim

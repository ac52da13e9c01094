// Global tables at sites of three nodes.
#include <gmock/gmock.h>

#include "node/core/table/replication.h"
#include "node/service/global/site_calls.h"
#include "node/service/values/table/table_calls.h"
#include "tests/lib/table_items.h"
#include "tests/sim/cluster/replica_workload.h"
#include "tests/sim/scenarios/service_testing.h"
#include "tests/sim/scenarios/sites/shared_sites.h"

namespace dynamo::sim {
namespace {

using std::string_view_literals::operator""sv;
using ::testing::HasSubstr;

// Site a has made the table orders, and b has a replica. Calls go through the node `at` of each site.
class GlobalSites : public SharedSites {
 public:
  explicit GlobalSites(std::string_view bug = kNoBug, int count = 2, bool pulls = true)
      : GlobalSites(bug, {.sites = count, .shares = false, .pulls = pulls}, /*n_val=*/3) {}
  GlobalSites(std::string_view bug, Setup setup, uint32_t n_val) : SharedSites(bug, setup) {
    Must(Change("a", CreateBucketType{kTablesType, {ConflictPolicy::kConsistent, n_val}}));
    Share(kTablesType, names());
    EXPECT_TRUE(AwaitDecisions());
    CatchUp();
    Must(At("a", TablesAt("a").Create(table::Orders(), TablesAt("a").NewDeadline())));
    Must(AddReplica("a", "b"));
    AwaitReplicas();
  }

  table::TableHandler& TablesAt(const std::string& site) { return sites.at(site).node(at).service().tables(0); }
  table::ReplicaHandler& ReplicasAt(const std::string& site) { return sites.at(site).node(at).service().replicas(0); }
  template <class T>
  T At(const std::string& site, Async<T> call) {
    return world.Await(sites.at(site).node(at).scope(0), std::move(call));
  }
  TimePoint DeadlineAt(const std::string& site) { return TablesAt(site).NewDeadline(); }
  Result<table::TablePtr> Load(const std::string& site) {
    return At(site, TablesAt(site).Load("orders", DeadlineAt(site)));
  }
  table::Definition DefinitionAt(const std::string& site) { return Must(Load(site))->definition; }

  Result<table::Definition> AddReplica(const std::string& site, const std::string& other) {
    const table::TablePtr table = Must(Load(site));
    return At(site, ReplicasAt(site).Add(table, {other}, DeadlineAt(site)));
  }
  Result<table::Definition> DeleteAt(const std::string& site) {
    const table::TablePtr table = Must(Load(site));
    table::Definition next = table->definition;
    if (Status begun = table::BeginDeletion(&next); !begun) return Fail(begun.error());
    return At(site, ReplicasAt(site).Replace(table, next, DeadlineAt(site)));
  }
  Result<table::Definition> ChangeTable(const std::string& site, void (*change)(table::Definition*)) {
    const table::TablePtr table = Must(Load(site));
    table::Definition next = table->definition;
    change(&next);
    return At(site, ReplicasAt(site).Replace(table, next, DeadlineAt(site)));
  }
  // Until no replica is joining or leaving, and no lag is left.
  void AwaitReplicas() {
    world.RunFor(3s);
    CatchUp();
  }
  bool AwaitGone(const std::string& site, Duration limit = 3min) {
    return Await([&] { return Load(site) ? "it is there" : ""; }, limit).empty();
  }

  static table::Item Order(const std::string& key, const std::string& tag = "tag", size_t bytes = 0) {
    return table::ItemWith({{"pk", table::Text(key)},
                            {"sk", table::Text("s")},
                            {"tag", table::Text(tag)},
                            {"text", table::Text(std::string(bytes, 'x'))}});
  }
  Result<table::Written> Write(const std::string& site, table::WriteItem write) {
    const table::TablePtr table = Must(Load(site));
    return At(site, TablesAt(site).Write(table, std::move(write), DeadlineAt(site)));
  }
  // "absent", or the error.
  std::string TagOf(const std::string& site, const std::string& key) {
    const table::TablePtr table = Must(Load(site));
    const auto got = At(site, TablesAt(site).Get(table, Order(key), {}, /*consistent=*/true, DeadlineAt(site)));
    return !got ? got.error().message : got->item ? table::TextIn(*got->item, "tag") : "absent";
  }
  bool Has(const std::string& site, const std::string& key) { return Load(site) && TagOf(site, key) == "tag"; }
  PartitionId PartitionOf(const std::string& key) {
    const table::TablePtr table = Must(Load("a"));
    const table::KeyName name = table->layout.NameOf(table->schema(), nullptr, Order(key)).value();
    return PartitionIn(name.bucket, name.key);
  }
  // Its coordinator stops after the commit.
  void CommitWithoutFinish(const std::string& site, const std::string& key) {
    const table::TransactionId id{HashOf("token"), 77};
    const table::KeyName status = Must(Load(site))->layout.StatusOf(id.token);
    Must(On(sites.at(site).RunInGroup(at, table::CallOn({status}, table::Begin{{id.attempt}}), 5s, 6s)));
    Must(Write(site, {.item = Order(key, "committed"), .part_of = table::PartOf{id}}));
    const table::Decide commit{id.attempt, table::Decision::kCommitted};
    Must(On(sites.at(site).RunInGroup(at, table::CallOn({status}, commit), 5s, 6s)));
  }
  SiteStatus StatusOf(const std::string& site, size_t other = 0) {
    return Must(On(sites.at(site).ReportSites(at, 5s))).at(other);
  }
  void Cut(const std::string& one, const std::string& other) { network.cuts.insert({{one, other}, {other, one}}); }
  void Rewind(const std::string& site) {
    RestartWith(site, &SimDisk::RestoreSnapshot);
    for (size_t node = 0; node < sites.at(site).size(); ++node) sites.at(site).node(node).disk().AcceptLoss();
    world.RunFor(20s);
  }
  void Snapshot(const std::string& site) {
    world.RunFor(10s);
    for (size_t node = 0; node < sites.at(site).size(); ++node) sites.at(site).node(node).disk().TakeSnapshot();
  }

  size_t at = 0;
};

void GlobalHoldsOnlyWithout(std::string_view bug, const std::function<bool(GlobalSites&)>& holds, int sites = 2) {
  for (const std::string_view planted : {kNoBug, bug}) {
    GlobalSites group(planted, sites);
    EXPECT_EQ(holds(group), planted == kNoBug) << "planted: " << planted;
  }
}

void AddIndex(table::Definition* definition) { definition->schema.indexes.push_back(table::ByTag()); }

TEST(GlobalTables, AcceptedLossMakesTheFirstReplicaStaleWithoutAnotherSite) {
  for (const std::string_view bug : {kNoBug, std::string_view("replica-outlives-a-loss")}) {
    GlobalSites group(bug, {.shares = false, .spares = 1}, /*n_val=*/1);
    SimCluster& site = group["a"];
    const auto topology = site.NewestTopology();
    const NodeId home = topology->current.owner(table::kCatalogPartition);
    std::string key = "k";
    while (topology->current.owner(group.PartitionOf(key)) == home) key += 'k';
    const NodeId lost = topology->current.owner(group.PartitionOf(key));
    Must(group.Write("a", {.item = group.Order(key)}));
    group.CatchUp();
    group.Cut("a", "b");
    group.at = site.FindNode(home).value();
    site.node(site.FindNode(lost).value()).Crash();
    group.world.RunFor(20s);
    Must(group.Change("a", ReplaceMember{lost, {.id = site.IdOf(3), .name = "spare", .zone = ""}}));
    group.world.RunFor(5s);
    Must(group.Change("a", AcceptLoss{{topology->cluster, {lost}, "ada", 0}, {0, 1, 2, 3, 4, 5, 6, 7}}));
    group.world.RunFor(1min);
    EXPECT_EQ(group.TagOf("a", key).find("is stale") != std::string::npos, bug == kNoBug) << group.TagOf("a", key);
    EXPECT_FALSE(site.NewestTopology()->sites.replicas_lost);
  }
}

TEST(GlobalTables, RemovedSiteRefusesWrites) {
  GlobalSites group;
  Must(group.Change("a", ChangeSites{ChangeSites::Kind::kRemove, "b"}));
  group.world.RunFor(5s);
  EXPECT_FALSE(group.Write("b", {.item = group.Order("k")}));
  EXPECT_TRUE(group.Write("a", {.item = group.Order("k")}));
}

TEST(GlobalTables, WriteDoesNotWaitForTheAnswerToAnEarlierBatch) {
  GlobalSites group;
  group.network.delay = 300ms;
  for (const char* tag : {"first", "second", "third"}) {
    Must(group.Write("a", {.item = group.Order("k", tag)}));
    group.world.RunFor(20ms);
  }
  group.world.RunFor(group.network.delay + 100ms);
  EXPECT_EQ(group.TagOf("b", "k"), "third");
}

TEST(GlobalTables, FewKeysWithLargeItemsCrossInSmallerBatches) {
  constexpr int kItems = 30;
  GlobalSites group;
  std::vector<std::string> keys;
  for (int i = 0; keys.size() < kItems; ++i) {
    if (group.PartitionOf(std::to_string(i)) == 1) keys.push_back(std::to_string(i));
  }
  for (const std::string& key : keys) Must(group.Write("a", {.item = group.Order(key, "large", 390'000)}));
  group.CatchUp();
  group.Cut("a", "b");
  for (const std::string& key : keys) Must(group.Write("a", {table::WriteItem::Kind::kDelete, group.Order(key)}));
  group.network.cuts.clear();
  group.CatchUp();
  for (const std::string& key : keys) EXPECT_EQ(group.TagOf("b", key), "absent");
}

// The item k of a has a time in the future, so only that part of a's transaction is later than b's.
TEST(GlobalTables, TransactionWinsOrLosesWithAllItsItems) {
  GlobalHoldsOnlyWithout("parts-have-own-times", [](GlobalSites& group) {
    std::string other = "l";
    while (group.PartitionOf(other) == group.PartitionOf("k")) other += 'l';
    group.Cut("a", "b");
    const auto skew = [&group](Duration ahead) {
      for (size_t node = 0; node < 3; ++node) group["a"].node(node).SetSkew(ahead);
    };
    skew(20s);
    Must(group.Write("a", {.item = group.Order("k")}));
    skew(0s);
    for (const char* site : {"a", "b"}) {
      const table::TablePtr table = Must(group.Load(site));
      std::vector<table::TableWrite> writes;
      for (const std::string& key : {std::string("k"), other})
        writes.push_back({table, {.item = group.Order(key, site)}});
      Must(group.At(site, group.TablesAt(site).Transact(writes, "", group.DeadlineAt(site))));
    }
    group.network.cuts.clear();
    group.CatchUp();
    return group.TagOf("b", "k") == group.TagOf("b", other);
  });
}

// The leader that sends the item was down when the item was written.
TEST(GlobalTables, BatchHasTheItemsOfAMajority) {
  const auto holds = [](GlobalSites& group) {
    group.Cut("a", "b");
    const PartitionId partition = group.PartitionOf("k");
    const size_t first = *group["a"].FindNode(WalkRing(*group["a"].NewestTopology(), partition, 3).owners.front());
    group["a"].node(first).Crash();
    group.at = (first + 1) % 3;
    group.world.RunFor(5s);
    Must(group.Write("a", {.item = group.Order("k")}));
    for (int i = 0, later_steps = 0; later_steps < 3; ++i) {
      if (group.PartitionOf(std::to_string(i)) != partition) continue;
      Must(group.Write("a", {.item = group.Order(std::to_string(i))}));
      ++later_steps;
    }
    group["a"].node(first).Start();
    group.world.RunFor(30s);
    group.network.cuts.clear();
    group.CatchUp();
    return group.TagOf("b", "k") == "tag";
  };
  for (const std::string_view planted : {kNoBug, "batch-of-any-owner"sv}) {
    GlobalSites group(planted, 2, /*pulls=*/false);
    EXPECT_EQ(holds(group), planted == kNoBug) << "planted: " << planted;
  }
}

TEST(GlobalTables, ReplicaThatLeavesRefusesWrites) {
  GlobalHoldsOnlyWithout("leaver-takes-writes", [](GlobalSites& group) {
    group.Cut("a", "b");
    Must(group.DeleteAt("b"));
    return !group.Write("b", {.item = group.Order("k")});
  });
}

TEST(GlobalTables, ReplicaLeavesOnlyAfterItsWrites) {
  GlobalHoldsOnlyWithout("leaver-awaits-no-proof", [](GlobalSites& group) {
    group.Cut("a", "b");
    Must(group.Write("b", {.item = group.Order("k")}));
    Must(group.DeleteAt("b"));
    group.world.RunFor(30s);
    group.network.cuts.clear();
    EXPECT_TRUE(group.AwaitGone("b"));
    group.AwaitReplicas();
    EXPECT_FALSE(group.DefinitionAt("a").replication);
    return group.TagOf("a", "k") == "tag";
  });
}

TEST(GlobalTables, TableSurvivesTwoSitesThatDeleteEachOthersReplica) {
  GlobalHoldsOnlyWithout("asked-replica-leaves-anyway", [](GlobalSites& group) {
    Must(group.Write("a", {.item = group.Order("k")}));
    group.network.delay = 300ms;
    const table::TablePtr at_a = Must(group.Load("a")), at_b = Must(group.Load("b"));
    const auto remove = [](Async<Result<table::Definition>> removal) -> Async<> {
      static_cast<void>(co_await std::move(removal));
    };
    group["a"].node(0).scope(0).Spawn(remove(group.ReplicasAt("a").Remove(at_a, "b", group.DeadlineAt("a"))));
    group["b"].node(0).scope(0).Spawn(remove(group.ReplicasAt("b").Remove(at_b, "a", group.DeadlineAt("b"))));
    group.world.RunFor(2min);
    return group.Has("a", "k") || group.Has("b", "k");
  });
}

TEST(GlobalTables, ReplicaStaysIfItsHeirLosesTheTable) {
  const auto stays = [](GlobalSites& group) {
    group.Snapshot("c");
    Must(group.AddReplica("a", "c"));
    group.AwaitReplicas();
    for (const char* site : {"a", "b"}) group.Cut(site, "c");
    Must(group.Write("a", {.item = group.Order("k")}));
    for (const char* site : {"a", "b"}) Must(group.DeleteAt(site));
    group.Rewind("c");
    group.network.cuts.clear();
    group.world.RunFor(1min);
    return group.Has("a", "k") || group.Has("b", "k");
  };
  GlobalHoldsOnlyWithout("lost-heir-has-left", stays, /*sites=*/3);
}

TEST(GlobalTables, DeletionAtEachSiteEndsTheTable) {
  GlobalSites group;
  for (const char* site : {"a", "b"}) Must(group.DeleteAt(site));
  for (const char* site : {"a", "b"}) EXPECT_TRUE(group.AwaitGone(site));
}

TEST(GlobalTables, OneOfTwoSoundReplicasStaysBesideAStaleOne) {
  const auto stays = [](GlobalSites& group) {
    Must(group.AddReplica("a", "c"));
    group.AwaitReplicas();
    group.Snapshot("c");
    Must(group.Write("c", {.item = group.Order("k")}));
    group.AwaitReplicas();
    group.Rewind("c");
    for (const char* site : {"a", "b"}) Must(group.DeleteAt(site));
    group.world.RunFor(1min);
    return group.Has("a", "k") || group.Has("b", "k");
  };
  GlobalHoldsOnlyWithout("stale-replica-is-left-alone", stays, /*sites=*/3);
}

TEST(GlobalTables, SnapshotThatKnowsNoOtherRemainingReplicaIsStale) {
  GlobalSites group(kNoBug, 3);
  group.Snapshot("b");
  Must(group.AddReplica("a", "c"));
  group.AwaitReplicas();
  Must(group.DeleteAt("a"));
  EXPECT_TRUE(group.AwaitGone("a"));
  group.Cut("b", "c");
  group.Rewind("b");
  group.network.cuts.clear();
  group.world.RunFor(1min);
  EXPECT_THAT(group.TagOf("b", "k"), HasSubstr("stale"));
}

TEST(GlobalTables, TableMovesToAReplicaThatIsStillJoining) {
  const auto moves = [](GlobalSites& group) {
    Must(group.Write("a", {.item = group.Order("k")}));
    Must(group.AddReplica("a", "c"));
    for (const char* site : {"a", "b"}) group.Cut(site, "c");
    for (const char* site : {"a", "b"}) Must(group.DeleteAt(site));
    group.world.RunFor(1min);
    group.network.cuts.clear();
    group.Cut("a", "c");
    group.world.RunFor(1min);
    group.network.cuts.clear();
    for (const char* site : {"a", "b"}) EXPECT_TRUE(group.AwaitGone(site));
    return group.Has("c", "k");
  };
  GlobalHoldsOnlyWithout("joining-replica-not-awaited", moves, /*sites=*/3);
}

TEST(GlobalTables, DrainWaitsForACommittedTransaction) {
  GlobalHoldsOnlyWithout("locks-hold-up-nothing", [](GlobalSites& group) {
    group.CommitWithoutFinish("a", "k");
    Must(group.Change("a", ChangeSites{ChangeSites::Kind::kDrain}));
    EXPECT_THAT(group.Write("a", {.item = group.Order("other")}).error().message, HasSubstr("drained"));
    group.CatchUp();
    return group.TagOf("b", "k") == "committed";
  });
}

TEST(GlobalTables, ReplicaThatHasLostOnlyArrivalsGetsThemAgain) {
  GlobalHoldsOnlyWithout("restart-asks-for-nothing", [](GlobalSites& group) {
    group.Snapshot("b");
    Must(group.Write("a", {.item = group.Order("k")}));
    group.AwaitReplicas();
    // Its new leaders ask for a batch, which has a later history point.
    group.RestartWith("a", &SimDisk::TakeSnapshot);
    group.world.RunFor(2min);
    group.Rewind("b");
    return group.TagOf("b", "k") == "tag";
  });
}

TEST(GlobalTables, StaleReplicaRefusesClientsUntilItIsAddedAgain) {
  GlobalSites group;
  group.Snapshot("b");
  Must(group.Write("b", {.item = group.Order("k")}));
  group.AwaitReplicas();
  group.Rewind("b");
  EXPECT_THAT(group.TagOf("b", "k"), HasSubstr("stale"));
  EXPECT_EQ(group.StatusOf("b").tables.at(0).state, SiteStatus::Table::State::kStaleHere);
  EXPECT_EQ(group.StatusOf("a").tables.at(0).state, SiteStatus::Table::State::kStale);
  const auto remove = [&group](const char* site, const char* other) {
    const table::TablePtr table = Must(group.Load(site));
    return group.At(site, group.ReplicasAt(site).Remove(table, other, group.DeadlineAt(site)));
  };
  EXPECT_THAT(remove("b", "a").error().message, HasSubstr("stale"));
  EXPECT_THAT(group.DeleteAt("a").error().message, HasSubstr("the only replica of the table that is not stale"));
  EXPECT_NE(group.StatusOf("a").lag, 0s);
  const uint64_t first_life = group.DefinitionAt("b").schema.id;
  Must(remove("a", "b"));
  EXPECT_EQ(group.Await([&group] { return group.AddReplica("a", "b") ? "" : "it is refused"; }), "");
  group.AwaitReplicas();
  EXPECT_EQ(group.TagOf("b", "k"), "tag");
  // A restore from the log would otherwise bring back the items of the stale replica.
  EXPECT_NE(group.DefinitionAt("b").schema.id, first_life);
}

TEST(GlobalTables, SnapshotFromBeforeTheReplicaIsStale) {
  for (const char* site : {"a", "b"}) {
    GlobalHoldsOnlyWithout("forgotten-replica-is-gone", [site](GlobalSites& group) {
      const auto delete_b = [&group] {
        Must(group.DeleteAt("b"));
        EXPECT_TRUE(group.AwaitGone("b"));
        group.AwaitReplicas();
      };
      // The snapshot of b has an earlier replica, and that of a has an ordinary table.
      group.Snapshot("b");
      delete_b();
      group.Snapshot("a");
      Must(group.AddReplica("a", "b"));
      group.AwaitReplicas();
      group.Rewind(site);
      return group.TagOf(site, "k").find("stale") != std::string::npos;
    });
  }
}

TEST(GlobalTables, SnapshotWithADeletedReplicaMakesNoOtherSiteStale) {
  GlobalSites group;
  group.Snapshot("b");
  Must(group.DeleteAt("b"));
  EXPECT_TRUE(group.AwaitGone("b"));
  group.AwaitReplicas();
  group.Rewind("b");
  EXPECT_EQ(group.TagOf("a", "k"), "absent");
}

TEST(GlobalTables, FastClockOfOneSiteDecidesNoConflictAboutOtherItems) {
  GlobalSites group;
  for (size_t node = 0; node < 3; ++node) group["a"].node(node).SetSkew(2h);
  Must(group.Write("a", {table::WriteItem::Kind::kDelete, group.Order("k")}));
  group.world.RunFor(3min);
  for (size_t node = 0; node < 3; ++node) group["a"].node(node).SetSkew(0s);
  group.AwaitReplicas();
  group.Cut("a", "b");
  std::vector<std::string> keys;
  for (int i = 0; keys.size() < 2; ++i) {
    if (group.PartitionOf(std::to_string(i)) == group.PartitionOf("k")) keys.push_back(std::to_string(i));
  }
  for (const auto& [site, key] : {std::pair("a", 0), {"b", 0}, {"b", 1}, {"a", 1}}) {
    Must(group.Write(site, {.item = group.Order(keys[key], site)}));
    group.world.RunFor(2s);
  }
  group.network.cuts.clear();
  group.CatchUp();
  EXPECT_EQ(group.TagOf("a", keys[0]) + group.TagOf("a", keys[1]), "ba");
}

TEST(GlobalTables, TransactionsWithTheSameEarlierTimeHaveOneWinner) {
  constexpr int kItems = 10;
  GlobalSites group;
  const auto write_all = [&group](const char* site, const char* tag) {
    const table::TablePtr table = Must(group.Load(site));
    std::vector<table::TableWrite> writes(kItems, {table, {}});
    for (int i = 0; i < kItems; ++i) writes[i].write.item = group.Order(std::to_string(i), tag);
    Must(group.At(site, group.TablesAt(site).Transact(writes, "", group.DeadlineAt(site))));
  };
  for (size_t node = 0; node < 3; ++node) group["a"].node(node).SetSkew(20s);
  write_all("a", "early");
  for (size_t node = 0; node < 3; ++node) group["a"].node(node).SetSkew(0s);
  group.AwaitReplicas();
  group.Cut("a", "b");
  for (const char* site : {"a", "b"}) write_all(site, site);
  group.network.cuts.clear();
  group.CatchUp();
  for (int i = 1; i < kItems; ++i) EXPECT_EQ(group.TagOf("a", std::to_string(i)), group.TagOf("a", "0"));
}

TEST(GlobalTables, NewReplicaMakesNoSiteLate) {
  GlobalSites group(kNoBug, 3);
  group.network.watch = [](auto&, const std::string& to, const peer::Request& request) {
    return to == "c" && request.site_table_call().call().starts_with('\0') ? 1h : 0h;
  };
  Must(group.AddReplica("a", "c"));
  group.world.RunFor(1min);
  const SiteStatus toward_c = group.StatusOf("a", 1);
  EXPECT_EQ(toward_c.lag, 0s);
  EXPECT_EQ(toward_c.state, SiteStatus::State::kSeeding);
  EXPECT_EQ(group.DefinitionAt("c").state, table::State::kCreating);
  Must(group.Write("b", {.item = group.Order("k")}));
  group.world.RunFor(1s);
  EXPECT_EQ(group.TagOf("a", "k"), "tag");
}

TEST(GlobalTables, ReplicaNeedsTheTrustOfAllSitesOfTheTable) {
  GlobalSites group(kNoBug, 3);
  Must(group.Change("b", ChangeSites{.kind = ChangeSites::Kind::kRemove, .site = "c", .type = kTablesType}));
  EXPECT_THAT(group.AddReplica("a", "c").error().message, HasSubstr("site b has removed site c"));
  EXPECT_THAT(group.AddReplica("a", "d").error().message, HasSubstr("does not share tables with site d"));
  EXPECT_FALSE(group.Load("c"));
}

TEST(GlobalTables, IndexesChangeAtAnySiteWhileTheOldestReplicaAnswers) {
  GlobalSites group;
  group.Cut("a", "b");
  EXPECT_THAT(group.ChangeTable("b", AddIndex).error().message, HasSubstr("without the oldest replica"));
  group.network.cuts.clear();
  group.CatchUp();
  Must(group.ChangeTable("b", AddIndex));
  group.AwaitReplicas();
  for (const char* site : {"a", "b"}) {
    EXPECT_TRUE(group.DefinitionAt(site).settled());
    EXPECT_EQ(group.DefinitionAt(site).schema.indexes.size(), 2);
  }
}

TEST(GlobalTables, ReplicaWhoseSourceNeverListsItDeletesItself) {
  GlobalSites group(kNoBug, 3);
  table::Definition lost = table::Orders();
  lost.name = "lost";
  Must(group.At("a", group.TablesAt("a").Create(lost, group.DeadlineAt("a"))));
  const table::TablePtr table = Must(group.At("a", group.TablesAt("a").Load("lost", group.DeadlineAt("a"))));
  group.network.watch = [](auto&, auto&, const peer::Request& request) {
    return request.site_table_call().call().starts_with(static_cast<char>(table::SiteVerb::kInvite)) ? 10s : 0s;
  };
  EXPECT_FALSE(group.At("a", group.ReplicasAt("a").Add(table, {"c"}, group.DeadlineAt("a"))));
  const auto is_there = [&group] {
    return group.At("c", group.TablesAt("c").Load("lost", group.DeadlineAt("c"))).has_value();
  };
  group.world.RunFor(15s);
  EXPECT_TRUE(is_there());
  group.world.RunFor(1min);
  EXPECT_FALSE(is_there());
}

// The calls still arrive with the certificate of a trusted site.
TEST(GlobalTables, ChangedCallsEndNoNodeAndReachNoOtherTable) {
  GlobalSites group(kNoBug, 3);
  table::Definition local = table::Orders();
  local.name = "local";
  Must(group.At("b", group.TablesAt("b").Create(local, group.DeadlineAt("b"))));
  std::map<char, Bytes> calls;
  group.network.watch = [&calls](const std::string& from, auto&, const peer::Request& request) {
    const Bytes& call = request.site_table_call().call();
    if (from == "a" && !call.empty() && call.size() >= calls[call.front()].size()) calls[call.front()] = call;
    return 0s;
  };
  Must(group.Write("a", {.item = group.Order("k")}));
  Must(group.AddReplica("a", "c"));
  group.AwaitReplicas();
  group.network.watch = nullptr;
  EXPECT_GE(calls.size(), 4);
  Rng rng(1);
  for (int sent = 0; sent < 2000; ++sent) {
    Bytes call = std::next(calls.begin(), rng.Between(0, std::ssize(calls) - 1))->second;
    for (int64_t changes = rng.Between(1, 3); changes > 0; --changes)
      call[rng.Below(call.size())] = static_cast<char>(rng.Chance(0.5) ? rng.Below(4) : rng.Below(256));
    peer::Request request;
    request.mutable_site_table_call()->set_call(call);
    group.Send("a", "b", request);
    group.world.RunFor(5ms);
  }
  group.world.RunFor(10s);
  const table::TablePtr table = Must(group.At("b", group.TablesAt("b").Load("local", group.DeadlineAt("b"))));
  EXPECT_FALSE(table->definition.replication);
  Must(group.At("b", group.TablesAt("b").Write(table, {.item = group.Order("k")}, group.DeadlineAt("b"))));
}

// Of a backlog of 1 MB, in one minute.
size_t BytesSentToAFullReplica(std::string_view bug) {
  GlobalSites group(bug);
  for (size_t node = 0; node < 3; ++node) group["b"].node(node).disk().SetLittleSpace(1u << 20);
  group.world.RunFor(5s);
  for (int i = 0; i < 200; ++i) Must(group.Write("a", {.item = group.Order(std::to_string(i), "tag", 5'000)}));
  size_t bytes = 0;
  group.network.watch = [&bytes](const std::string& from, auto&, const peer::Request& request) {
    if (from == "a") bytes += request.site_table_call().call().size();
    return 0s;
  };
  group.world.RunFor(1min);
  group.network.watch = nullptr;
  for (size_t node = 0; node < 3; ++node) group["b"].node(node).disk().SetLittleSpace(std::nullopt);
  group.AwaitReplicas();
  return bytes;
}

TEST(GlobalTables, BacklogIsNotSentAgainAndAgainToAFullReplica) {
  EXPECT_LT(BytesSentToAFullReplica(kNoBug), 500'000u);
  EXPECT_GT(BytesSentToAFullReplica("full-replica-gets-whole-batches"), 5'000'000u);
}

}  // namespace
}  // namespace dynamo::sim

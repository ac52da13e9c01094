// The rules of docs/dev/sites.md that seeds do not reach, and sites beside drains, expiry and restores.
#include <gmock/gmock.h>

#include "tests/sim/scenarios/sites/shared_sites.h"

namespace dynamo::sim {
namespace {

using enum ChangeSites::Kind;
using ::testing::HasSubstr;

TEST(Sites, WriteCrossesOnceToEachSite) {
  SitesHoldOnlyWithout("site-forwards", {.sites = 3}, [](SharedSites& group) {
    int crossings = 0;
    group.network.watch = [&crossings](auto&, auto&, const peer::Request& request) {
      crossings += request.site_put().objects_size();
      return 0s;
    };
    group.Put("a");
    group.world.RunFor(1s);
    return crossings == 2 && group.Has("c") == true;
  });
}

TEST(Sites, OthersStandInForAMemberThatIsDown) {
  SitesHoldOnlyWithout("no-gap-for-silent-member", {}, [](SharedSites& group) {
    group.network.cuts = {{"a", "b"}};
    group.Put("a");
    group["a"].node(0).Crash();
    group.network.cuts.clear();
    group.CatchUp();
    return group.Has("b") == true;
  });
}

TEST(Sites, WriteThatItsCoordinatorCannotReadCrosses) {
  SitesHoldOnlyWithout("no-gap-for-unread-key", {}, [](SharedSites& group) {
    group.PutAndCopyBatch(SharedSites::kForGood);
    group["a"].node(0).disk().Rot(ColumnFamily::kObjects, "", Bytes(kHash128Bytes, '\xff'));
    group.network.watch = nullptr;
    group.world.RunFor(5s);
    group["a"].node(0).disk().Mend();
    group.CatchUp();
    return group.Has("b") == true;
  });
}

TEST(Sites, OwnerThatLacksWritesFetchesThemBeforeItCompares) {
  SitesHoldOnlyWithout("comparison-without-gathering", {.pulls = false}, [](SharedSites& group) {
    group.network.cuts = {{"a", "b"}};
    group["a"].node(1).Crash();
    for (int i = 0; i < 10; ++i) group.Put("a", SharedSites::Key(i));
    group["a"].node(0).Crash();
    group["a"].node(1).Start();
    group.network.cuts.clear();
    group.CatchUp();
    return group.Objects("b") == 30;
  });
}

TEST(Sites, NoValueIsSentAgainWhileTheLinkIsDown) {
  SharedSites group(kNoBug, {});
  group.network.cuts = {{"a", "b"}};
  int crossings = 0;
  group.network.watch = [&crossings](auto&, auto&, const peer::Request& request) {
    crossings += request.site_put().objects_size();
    return 0s;
  };
  group.Put("a");
  group.world.RunFor(1min);
  EXPECT_EQ(crossings, 1);
}

TEST(Sites, ShareThatNeverPairedCanBeTakenBack) {
  SharedSites group(kNoBug, {.shares = false});
  const ChangeSites share{.kind = kShare, .type = "sets", .sites = {"a", "b"}};
  for (const ChangeSites& change : {share, ChangeSites{.kind = kRemove, .site = "b", .type = "sets"}, share}) {
    EXPECT_TRUE(group.Change("a", change));
    group.world.RunFor(3s);
  }
}

TEST(Sites, MemberLeavesWithUnsentWrites) {
  SitesHoldOnlyWithout("no-gap-for-gone-member", {.nodes = 4}, [](SharedSites& group) {
    group.network.cuts = {{"a", "b"}};
    for (int i = 0; i < 10; ++i) group.Put("a", SharedSites::Key(i), 3);
    EXPECT_TRUE(group.Change("a", ChangeMembers{{}, {group["a"].IdOf(3)}, {}}));
    EXPECT_EQ(group.Await([&group] { return group["a"].IsMember(3) ? "it stays" : ""; }), "");
    group["a"].node(3).Crash();
    group.network.cuts.clear();
    group.CatchUp();
    return group.Objects("b") == 30;
  });
}

TEST(Sites, BatchThatArrivesDuringTheRemovalLeavesNoHint) {
  SitesHoldOnlyWithout("needed-stored-late", {}, [](SharedSites& group) {
    const peer::Request old = group.PutAndCopyBatch();
    std::optional<PartitionId> reaps;
    group.network.watch = [&reaps](auto&, auto&, const peer::Request& request) {
      if (request.site_step().kind() == peer::SiteStep::REAP) reaps = request.site_step().range().partition();
      return 0s;
    };
    group.Delete("a");
    EXPECT_TRUE(group.world.RunUntil([&reaps] { return reaps.has_value(); }, group.world.now() + 1min));
    SimCluster& b = group["b"];
    const std::vector<NodeId> owners = WalkRing(*b.NewestTopology(), reaps.value_or(0), 3).owners;
    const auto host = [&](size_t owner) { return b.node(b.FindNode(owners[owner]).value_or(0)).config().host; };
    b.network().Cut(host(1), host(2));
    for (int i = 0; i < 100; ++i) {
      group.Repeat(old);
      group.world.RunFor(5ms);
    }
    group.world.RunFor(3s);
    b.network().HealAll();
    group.world.RunFor(1min);
    return group.Objects("b") == 0;
  });
}

TEST(Sites, AdditionThatAComparisonHasOvertakenStaysDeleted) {
  SitesHoldOnlyWithout("old-operation-sent", {.compare_interval = 5s}, [](SharedSites& group) {
    group.network.watch = [operation = Bytes()](auto&, auto&, const peer::Request& request) mutable {
      if (request.site_put().objects().empty()) return Duration(0);
      const Bytes& part = request.site_put().objects(0).parts(0);
      if (operation.empty()) operation = part;
      return part == operation ? SharedSites::kForGood : Duration(0);
    };
    const ObjectKey set = SharedSites::Key(0, "sets");
    group.Update("a", set, {CrdtType::kSet, 0, {"milk"}, {}});
    group.world.RunFor(20s);
    group.Update("b", set, {CrdtType::kSet, 0, {}, {}, true});
    group.AwaitReaping();
    group.network.watch = nullptr;
    group.CatchUp();
    return group.Objects("b") == 0;
  });
}

TEST(Sites, ProofsDoNotRepeatAfterAllVolumesWentBack) {
  SitesHoldOnlyWithout("proof-is-a-count", {}, [](SharedSites& group) {
    const auto restart_and_reap = [&group](void (SimDisk::*change)(), int times) {
      for (const char* site : {"a", "b"}) group.RestartWith(site, change);
      group.world.RunFor(20s);
      for (int i = 0; i < times; ++i) {
        group.Put("a");
        group.Delete("a");
        group.AwaitReaping();
      }
    };
    restart_and_reap(&SimDisk::TakeSnapshot, 3);
    const peer::Request old = group.PutAndCopyBatch();
    restart_and_reap(&SimDisk::RestoreSnapshot, 1);
    peer::Request late = old;
    // As from a site that has missed the steps `reap`.
    late.mutable_site_put()->mutable_objects(0)->clear_needed();
    group.Repeat(late);
    group.world.RunFor(1s);
    return group.Objects("b") == 0;
  });
}

TEST(Sites, NothingIsReapedWhileListsDiffer) {
  SitesHoldOnlyWithout("lists-not-compared", {.sites = 3, .compare_interval = 5s}, [](SharedSites& group) {
    group.Put("a");
    group.CatchUp();
    group.network.cuts = {{"a", "c"}, {"b", "c"}};
    EXPECT_TRUE(group.Change("a", ChangeSites{kRemove, "c"}));
    group.Delete("a");
    group.world.RunFor(30s);
    group.network.cuts.clear();
    group.world.RunFor(30s);
    return group.Has("b") == false;
  });
}

TEST(Sites, AnotherClusterCannotTakeAName) {
  SitesHoldOnlyWithout("name-not-bound", {}, [](SharedSites& group) {
    peer::Request batch = group.PutAndCopyBatch(SharedSites::kForGood);
    batch.mutable_from_cluster()->front() ^= 1;
    group.network.watch = nullptr;
    group.Repeat(batch);
    group.network.cuts = {{"a", "b"}};
    group.world.RunFor(1s);
    return group.Has("b") == false;
  });
}

TEST(Sites, TwoHistoriesDoNotPair) {
  SitesHoldOnlyWithout("histories-pair", {.sites = 4, .shares = false}, [](SharedSites& group) {
    group.Put("c");
    for (const SiteNames& among : {SiteNames{"a", "b"}, SiteNames{"c", "d"}, group.names()}) {
      group.Share("siblings", among);
      EXPECT_TRUE(group.AwaitDecisions());
      group.world.RunFor(20s);
    }
    return group.Has("d") == true && group.Has("a") == false;
  });
}

// Afterwards b has a value that a has deleted and reaped.
void MakeStale(SharedSites& group) {
  group.Put("a");
  group.CatchUp();
  group.RestartWith("b", &SimDisk::TakeSnapshot);
  group.Delete("a");
  group.AwaitReaping();
  group.RestartWith("b", &SimDisk::RestoreSnapshot);
  group.world.RunFor(20s);
}

TEST(Sites, StaleSiteGetsNoNewProof) {
  SitesHoldOnlyWithout("stale-site-proves", {}, [](SharedSites& group) {
    MakeStale(group);
    for (int i = 1; i < 40; ++i) {
      group.Put("a", SharedSites::Key(i));
      group.Delete("a", SharedSites::Key(i));
    }
    group.world.RunFor(1min);
    return group.Has("a") == false;
  });
}

TEST(Sites, StaleSiteRefusesClientsUntilItStandsAlone) {
  SitesHoldOnlyWithout("stale-site-serves", {}, [](SharedSites& group) {
    MakeStale(group);
    const Result<bool> before = group.Has("b");
    EXPECT_TRUE(group.Change("b", ChangeSites{kRemove, "a"}));
    group.world.RunFor(5s);
    return !before && before.error().message.find("stale") != std::string::npos && group.Has("b") == true;
  });
}

TEST(Sites, StaleSiteBacksUpOnlyItsOwnTypes) {
  SharedSites group(kNoBug, {});
  MakeStale(group);
  Must(group.Change("b", CreateBucketType{"own", {}}));
  ASSERT_TRUE(group.Put("b", SharedSites::Key(0, "own")));
  const BackupProgress backup = group.RunJob("b", "backup", BackupJob());
  EXPECT_EQ(backup.error, "");
  EXPECT_EQ(backup.objects, 1u);
  EXPECT_THAT(backup.gaps, testing::Contains(HasSubstr("siblings is left out")));
}

TEST(Sites, LagGrowsOnBothSidesOfAStaleSite) {
  SharedSites group(kNoBug, {});
  MakeStale(group);
  for (const char* site : {"a", "b"})
    EXPECT_GT(Must(group.On(group[site].ReportSites(0, 5s))).front().lag.value_or(1h), 10s) << site;
}

TEST(Sites, SiteThatWentBackWithoutBeingStaleIsFilledAgain) {
  SharedSites group(kNoBug, {});
  group.RestartWith("b", &SimDisk::TakeSnapshot);
  group.Put("a");
  group.CatchUp();
  group.RestartWith("b", &SimDisk::RestoreSnapshot);
  group.world.RunFor(20s);
  EXPECT_EQ(group.Has("b"), true);
}

TEST(Sites, SiteThatWentBackWhileTheOtherWasOffIsFilledAgain) {
  SharedSites group(kNoBug, {});
  group.RestartWith("b", &SimDisk::TakeSnapshot);
  group.Put("a");
  group.world.RunFor(30s);
  for (size_t node = 0; node < 3; ++node) group["a"].node(node).Stop();
  group.RestartWith("b", &SimDisk::RestoreSnapshot);
  group.world.RunFor(20s);
  for (size_t node = 0; node < 3; ++node) group["a"].node(node).Start();
  group.world.RunFor(20s);
  EXPECT_EQ(group.Has("b"), true);
}

TEST(Sites, WriteThatASiteHasLostBeforeItReachedTheThirdComesFromTheSecond) {
  SitesHoldOnlyWithout("loss-opens-no-gap-to-third-site", {.sites = 3}, [](SharedSites& group) {
    group.world.RunFor(20s);
    for (size_t node = 0; node < 3; ++node) group["a"].node(node).Stop();
    for (size_t node = 0; node < 3; ++node) {
      group["a"].node(node).disk().TakeSnapshot();
      group["a"].node(node).Start();
    }
    group.world.RunFor(30s);
    group.network.cuts = {{"a", "c"}};
    group.Put("a");
    group.world.RunFor(5s);
    // Site a compares with c before it has the write again.
    group.network.cuts = {{"b", "a"}};
    group.RestartWith("a", &SimDisk::RestoreSnapshot);
    group.world.RunFor(1min);
    group.network.cuts.clear();
    group.world.RunFor(20s);
    group.CatchUp();
    return group.Has("c") == true;
  });
}

TEST(Sites, TypeThatWasRestoredFromAnotherSiteIsNotSharedWithIt) {
  SitesHoldOnlyWithout("restored-type-pairs", {.shares = false}, [](SharedSites& group) {
    // A type that is older than the first other site has a history, and pairs with no restored one anyway.
    for (const char* site : {"a", "b"})
      Must(group.Change(site, CreateBucketType{"stock", {.datatype = CrdtType::kCounter}}));
    const ObjectKey counter = SharedSites::Key(0, "stock");
    group.Update("a", counter, {CrdtType::kCounter, 100, {}, {}});
    BackupJob job;
    EXPECT_EQ(group.RunJob("a", "backup", job).error, "");
    group["b"].backups().files("s3://backups/a") = group["a"].backups().files("s3://backups/a");
    job.kind = BackupJob::Kind::kRestore;
    EXPECT_EQ(group.RunJob("b", "restore", job).objects, 1u);
    group.Share("stock", {"a", "b"});
    static_cast<void>(group.AwaitDecisions());
    group.world.RunFor(1min);
    return Must(group.On(group["a"].Fetch(0, {counter, {}}, 10s))).value.value_or(CrdtValue()).counter == 100;
  });
}

TEST(Sites, NameOfADeletedTypeTakesNothingFromTheSiteThatSharedIt) {
  SharedSites group(kNoBug, {});
  EXPECT_THAT(group.Change("b", DeleteBucketType{"sets"}).error().message, HasSubstr("site remove a --type sets"));
  Must(group.Change("b", ChangeSites{.kind = kRemove, .site = "a", .type = "sets"}));
  group.Update("a", SharedSites::Key(0, "sets"), {CrdtType::kSet, 0, {"old"}, {}});
  Must(group.Change("b", DeleteBucketType{"sets"}));
  Must(group.Change("b", CreateBucketType{"sets", {.datatype = CrdtType::kSet}}));
  EXPECT_FALSE(group.Change("b", ChangeSites{.kind = kShare, .type = "sets", .sites = {"a", "b"}}));
  group.world.RunFor(1min);
  EXPECT_EQ(group.Objects("b"), 0u);
}

TEST(Sites, SiteWithOneCopyIsComparedAfterEachStart) {
  SharedSites group(kNoBug, {.n_val = 1});
  group.Put("a");
  for (size_t node = 0; node < 3; ++node) {
    group.world.RunFor(20s);
    bool compared = false;
    group.network.watch = [&compared](auto& from, auto&, const peer::Request& request) {
      compared |= from == "a" && request.has_site_tree_get();
      return 0s;
    };
    group["b"].node(node).Stop();
    group["b"].node(node).Start();
    group.world.RunFor(20s);
    EXPECT_TRUE(compared) << node;
    group.network.watch = nullptr;
  }
}

TEST(Sites, FastClockDeletesNoKeyOfAnotherSite) {
  for (const auto& [right, fast] : {std::pair("a", "b"), std::pair("b", "a")}) {
    SharedSites group(kNoBug, {});
    group.Run(right, {"set", "", "value", "ex", "1800"});
    for (size_t node = 0; node < 3; ++node) group[fast].node(node).SetSkew(2h);
    group.world.RunFor(2min);
    group.Run(fast, {"expire", "", "1800"});
    EXPECT_EQ(group.Run(right, {"get", ""}), "value") << fast;
    group.network.cuts = {{right, fast}, {fast, right}};
    group.RestartWith(fast, &SimDisk::Mend);
    group.world.RunFor(10min);
    group.network.cuts.clear();
    group.CatchUp();
    EXPECT_EQ(group.Run(right, {"get", ""}), "value") << fast << " has restarted during a cut";
  }
}

TEST(Sites, ExpiredKeysGoAfterARestartWhileAnotherSiteIsDown) {
  SitesHoldOnlyWithout("time-of-site-not-stored", {}, [](SharedSites& group) {
    constexpr size_t kValueBytes = 2000;
    group.Run("a", {"set", "", std::string(kValueBytes, 'x'), "ex", "600"});
    group.network.cuts = {{"a", "b"}, {"b", "a"}};
    group.world.RunFor(5min);
    group.RestartWith("a", &SimDisk::Mend);
    group.world.RunFor(15min);
    const auto has_value = [](const auto& object) { return object.second.size() >= kValueBytes; };
    return std::ranges::none_of(group["a"].node(0).disk().applied(ColumnFamily::kObjects), has_value);
  });
}

TEST(Sites, RefuseConsistentTypesAndRemovedNames) {
  SharedSites group(kNoBug, {});
  const auto refusal = [&group](const ChangeSites& change) {
    const Status changed = group.Change("a", change);
    return changed ? "" : changed.error().message;
  };
  ASSERT_TRUE(group.Change("a", CreateBucketType{"seats", {ConflictPolicy::kConsistent, 3}}));
  EXPECT_THAT(refusal({.kind = kShare, .type = "seats", .sites = {"a", "b"}}), HasSubstr("seats cannot be shared"));
  EXPECT_EQ(refusal({kRemove, "b"}), "");
  EXPECT_THAT(refusal({kAdd, "b", "b:8100"}), HasSubstr("for good"));
}

TEST(Sites, DrainedSiteRefusesOnlyWritesOfSharedTypes) {
  SharedSites group(kNoBug, {});
  ASSERT_TRUE(group.Change("a", ChangeSites{kDrain}));
  EXPECT_TRUE(group.Put("b"));
  group.CatchUp();
  EXPECT_FALSE(group.Put("a"));
  EXPECT_TRUE(group.Put("a", SharedSites::Key(0, "default")));
  EXPECT_EQ(group.Has("a"), true);
}

TEST(Sites, CleanStopNeedsNoComparison) {
  SharedSites group(kNoBug, {});
  int comparisons = 0;
  group.world.RunFor(5s);
  group.network.watch = [&comparisons](auto&, auto&, const peer::Request& request) {
    comparisons += request.has_site_tree_get() ? 1 : 0;
    return 0s;
  };
  group.Put("a");
  group["a"].node(0).Stop();
  group["a"].node(0).Start();
  group.CatchUp();
  EXPECT_EQ(group.Has("b"), true);
  EXPECT_EQ(comparisons, 0);
}

TEST(Sites, LargeHashCrossesAsPatchesAndExpiresEverywhere) {
  SharedSites group(kNoBug, {});
  redis::Command fill{"hset", ""};
  for (int i = 0; i < 4000; ++i) fill.push_back(std::to_string(i));
  group.Run("a", fill);
  size_t bytes = 0;
  group.network.watch = [&bytes](auto&, auto&, const peer::Request& request) {
    bytes += request.site_put().ByteSizeLong();
    return 0s;
  };
  group.Run("a", {"hset", "", "field", "value"});
  EXPECT_LT(bytes, 1000U);
  EXPECT_EQ(group.Run("b", {"hget", "", "field"}), "value");
  group.Run("b", {"expire", "", "5"});
  group.AwaitReaping();
}

TEST(Sites, ReapingOfOtherTypesLeavesWaitingPatchesSmall) {
  SharedSites group(kNoBug, {});
  group.Run("a", {"hset", "", "large", std::string(100'000, 'x')});
  size_t bytes_max = 0;
  group.network.watch = [&bytes_max](auto&, auto&, const peer::Request& request) {
    bytes_max = std::max(bytes_max, request.site_put().ByteSizeLong());
    return 0s;
  };
  group.network.cuts = {{"a", "b"}};
  Must(group.On(group["a"].Execute(0, {redis::ObjectOf(0, "key"), {{"hset", "", "field", "value"}}, 2, {}}, 10s)));
  for (int i = 0; i < 50; ++i) {
    group.Put("a", SharedSites::Key(i, "default"));
    group.Delete("a", SharedSites::Key(i, "default"));
  }
  EXPECT_EQ(group.Await([&group] { return group.Objects("a") == 3 ? "" : "tombstones stay"; }), "");
  group.network.cuts.clear();
  group.CatchUp();
  EXPECT_LT(bytes_max, 1000U);
}

TEST(Sites, ComparisonsAndReapingDoNotSendABusyLargeValue) {
  SharedSites group(kNoBug, {.compare_interval = 3s});
  const ObjectKey set = SharedSites::Key(0, "sets");
  for (int i = 0; i < 50; ++i) group.Update("a", set, {CrdtType::kSet, 0, {std::string(2000 + i, 'x')}, {}});
  group.Run("a", {"hset", "", "large", std::string(100'000, 'x')});
  group.world.RunFor(5s);
  size_t bytes_max = 0, offers = 0, removals = 0;
  group.network.watch = [&](auto&, auto&, const peer::Request& request) {
    bytes_max = std::max(bytes_max, request.site_put().ByteSizeLong());
    removals += request.site_step().kind() == peer::SiteStep::REAP ? 1 : 0;
    offers += request.has_site_offer() ? 1 : 0;
    return 0s;
  };
  for (int i = 0; i < 1000; ++i) {
    Must(group.On(group["a"].Execute(0, {redis::ObjectOf(0, "key"), {{"hincrby", "", "field", "1"}}, 2, {}}, 10s)));
    group.Update("a", set, {CrdtType::kSet, 0, {std::to_string(i)}, {}});
    group.Put("a", SharedSites::Key(i));
    group.Delete("a", SharedSites::Key(i));
    group.world.RunFor(20ms);
  }
  EXPECT_GT(offers, 0U);
  EXPECT_GT(removals, 16U);
  EXPECT_LT(bytes_max, 10'000U);
}

TEST(Sites, LargeHashDoesNotCrossWholeWhileNoMajorityCanStoreIt) {
  SharedSites group(kNoBug, {});
  group.Run("a", {"hset", "", "large", std::string(100'000, 'x')});
  for (size_t node = 0; node < 3; ++node) group["b"].node(node).disk().SetLittleSpace(1u << 20);
  group.world.RunFor(5s);
  group.network.watch = [](auto&, auto&, const peer::Request& request) {
    EXPECT_LT(request.ByteSizeLong(), 10'000U);
    return 0s;
  };
  for (int i = 0; i < 10; ++i) {
    Must(group.On(group["a"].Execute(0, {redis::ObjectOf(0, "key"), {{"hincrby", "", "field", "1"}}, 2, {}}, 10s)));
    group.world.RunFor(2s);
  }
}

TEST(Sites, NoValueIsSentAgainToFullDisks) {
  SharedSites group(kNoBug, {});
  for (size_t node = 0; node < 3; ++node) group["b"].node(node).disk().SetLittleSpace(1u << 20);
  group.Put("a");
  group.world.RunFor(10s);
  group.network.watch = [](auto&, auto&, const peer::Request& request) {
    EXPECT_EQ(request.site_put().objects_size(), 0);
    return 0s;
  };
  group.world.RunFor(1min);
  group.network.watch = nullptr;
  for (size_t node = 0; node < 3; ++node) group["b"].node(node).disk().SetLittleSpace(std::nullopt);
  group.CatchUp();
  EXPECT_EQ(group.Has("b"), true);
}

TEST(Sites, LargeValueCrossesASlowLink) {
  SharedSites group(kNoBug, {});
  group.network.watch = [](auto&, auto&, const peer::Request& request) {
    return Duration(100 * request.ByteSizeLong());
  };
  Bytes value(200'000, 0);
  std::ranges::generate(value, [&group] { return static_cast<char>(group.network.rng.Next()); });
  EXPECT_EQ(group.Run("a", {"set", "", value}), "OK");
}

TEST(Sites, FurtherTypeIsComparedAloneAndCountsAsUnseededUntilItHasArrived) {
  SharedSites group(kNoBug, {});
  group.Put("a");
  group.Put("a", SharedSites::Key(0, "default"));
  group.CatchUp();
  group.world.RunFor(5s);
  group.network.watch = [](auto&, auto&, const peer::Request& request) {
    EXPECT_NE(request.site_tree_get().type(), "siblings");
    return request.has_site_put() ? SharedSites::kForGood : Duration(0);
  };
  group.Share("default", group.names());
  group.world.RunFor(20s);
  const auto sites = [&group](const char* site) { return group[site].NewestTopology()->sites; };
  EXPECT_EQ(sites("a").StateOf("default"), "");
  EXPECT_THAT(group.RunJob("b", "early", BackupJob()).gaps,
              testing::ElementsAre(HasSubstr("default may lack the other sites' data")));
  EXPECT_EQ(sites("b").StateOf("default"), "seeding");
  group.network.watch = nullptr;
  group.CatchUp();
  EXPECT_THAT(group.RunJob("b", "late", BackupJob()).gaps, testing::IsEmpty());
}

TEST(Sites, RestoreReachesAllSitesAndNeedsThem) {
  SharedSites group(kNoBug, {});
  const auto run = [&group](const std::string& id, BackupJob::Kind kind) {
    BackupJob job;
    job.kind = kind;
    job.replace = kind == BackupJob::Kind::kRestore;
    return group.RunJob("a", id, job).state != BackupProgress::State::kFailed;
  };
  const ObjectKey counter = SharedSites::Key(0, "counters");
  group.Update("a", counter, {CrdtType::kCounter, 5, {}, {}});
  ASSERT_TRUE(run("backup", BackupJob::Kind::kCreate));
  group.network.cuts = {{"b", "a"}};
  group.Update("b", counter, {CrdtType::kCounter, 100, {}, {}});
  EXPECT_FALSE(run("while cut", BackupJob::Kind::kRestore));
  group.network.cuts.clear();
  group.world.RunFor(10min);
  const auto set_clocks = [&group](const char* site, Duration skew) {
    for (size_t node = 0; node < 3; ++node) group[site].node(node).SetSkew(skew);
    group.world.RunFor(1min);
  };
  for (const char* fast : {"a", "b"}) {
    set_clocks(fast, 2h);
    EXPECT_FALSE(run(fast, BackupJob::Kind::kRestore)) << "with fast clocks at " << fast;
    set_clocks(fast, 0s);
  }
  ASSERT_TRUE(run("restore", BackupJob::Kind::kRestore));
  group.CatchUp();
  EXPECT_EQ(Must(group.On(group["b"].Fetch(0, {counter, {}}, 10s))).value.value_or(CrdtValue()).counter, 5);
}

}  // namespace

}  // namespace dynamo::sim

// The log of tables, and the rules R1 to R15 of docs/dev/recovery.md.
#include <gmock/gmock.h>

#include "tests/sim/scenarios/tables/logged_cluster.h"
#include "tests/sim/scenarios/tables/stopped_transaction.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using Items = LoggedCluster::Items;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

constexpr table::WriteItem::Kind kDeleteItem = table::WriteItem::Kind::kDelete;
constexpr Duration kOneYear = 24h * 365;

template <class T>
std::optional<Errc> CodeOf(const Result<T>& result) {
  return result ? std::nullopt : std::optional(result.error().code);
}

// The oldest first.
std::vector<std::string> FilesIn(LoggedCluster& cluster, std::string_view folder) {
  std::vector<std::string> names;
  for (const auto& [name, content] : cluster.files()) {
    if (name.starts_with(folder)) names.push_back(name);
  }
  return names;
}

// ---- Stamps

TEST(Recovery, ALaterWriteWinsAlthoughAllClocksWereSetBack) {
  CutsHoldOnlyWithout({"stamp-is-the-time"}, [](LoggedCluster& cluster) {
    cluster.StartLog();
    cluster.RunFor(1min);
    cluster.PutIn(1, "earlier");
    cluster.SetAllClocks(-30s);
    cluster.RunFor(10s);
    const table::Item later = cluster.PutIn(1, "later");
    cluster.SetAllClocks(0s);
    cluster.RunFor(10s);
    return cluster.ItemsAt(cluster.Logged()) == Items{later};
  });
}

TEST(Recovery, NoTimeHasHalfOfATransaction) {
  CutsHoldOnlyWithout({"finish-has-own-stamp"}, [](LoggedCluster& cluster) {
    cluster.StartLog();
    const table::Item one = cluster.ItemIn(1), other = cluster.ItemIn(2);
    cluster.PutTogether({{cluster.orders, one}, {cluster.orders, other}});
    cluster.Logged();
    const table::Stamp first = *cluster.Stamps().begin();
    return cluster.ItemsAt(first - 1).empty() && cluster.ItemsAt(first) == Items{one, other};
  });
}

TEST(Recovery, ATransactionFollowsTheEarlierAndPrecedesTheLaterWritesOfItsItems) {
  CutsHoldOnlyWithout({"transaction-has-first-stamp", "finish-raises-no-clock"}, [](LoggedCluster& cluster) {
    cluster.StartLog();
    cluster.AdvanceClockOf(2, 1500ms);
    cluster.PutIn(2, "earlier");
    const table::Item together = cluster.ItemIn(2, "together");
    cluster.PutTogether({{cluster.orders, cluster.ItemIn(1, "together")}, {cluster.orders, together}});
    const table::Item later = cluster.PutIn(1, "later");
    cluster.RunFor(2s);
    return cluster.ItemsAt(cluster.Logged()) == Items{together, later};
  });
}

TEST(Recovery, NoTimeHasAWriteWithoutItsTable) {
  CutsHoldOnlyWithout({"call-ignores-creation"}, [](LoggedCluster& cluster) {
    cluster.StartLog();
    cluster.AdvanceClockOf(table::kCatalogPartition, 1500ms);
    const table::TablePtr late = cluster.CreateTable({"late", {0, table::Orders().schema.key}});
    cluster.PutTogether({{cluster.orders, cluster.ItemIn(1)}, {late, cluster.ItemIn(2, "tag", late)}});
    cluster.RunFor(2s);
    EXPECT_EQ(cluster.ItemsAt(cluster.Logged(), "late").size(), 1u);
    return std::ranges::all_of(cluster.Stamps(), [&](table::Stamp time) {
      RestoredCut cut = Must(cluster.Restored(cluster.From(time)));
      return cut.tables["orders"].size() == cut.tables["late"].size();
    });
  });
}

TEST(Recovery, TheLogHasARestoredTable) {
  CutsHoldOnlyWithout({"restored-entry-keeps-stamp"}, [](LoggedCluster& cluster) {
    const table::Item in_base = cluster.PutIn(1);
    cluster.StartLog();
    const table::Item in_log = cluster.PutIn(2);
    EXPECT_EQ(cluster.RestoreAs("copy", cluster.From(cluster.Moment())).error, "") << "it waits for the round";
    return cluster.ItemsAt(cluster.Logged(), "copy") == Items{in_base, in_log};
  });
}

// ---- Rounds

TEST(Recovery, TheWindowEndsBeforeATransactionThatIsNotFinished) {
  CutsHoldOnlyWithout({"seal-ignores-locks", "status-lacks-stamp"}, [](LoggedCluster& cluster) {
    cluster.StartLog();
    StoppedTransaction transaction(&cluster);
    cluster.RunFor(1500ms);
    const WallMicros latest = cluster.Log().window.back().latest_us;
    EXPECT_EQ(transaction.Decide(table::Decision::kCommitted), table::Decision::kCommitted);
    EXPECT_TRUE(cluster.Poll([&] { return transaction.IsApplied(); }));
    return cluster.ItemsAt(cluster.Logged()) == Items{cluster.Order(1)} && latest < *cluster.Stamps().begin();
  });
}

TEST(Recovery, TheRoundOfAFormerLeaderDoesNotTakeDeletedChangesForNone) {
  CutsHoldOnlyWithout({"page-ignores-cursor"}, [](LoggedCluster& cluster) {
    cluster.StartLog();
    cluster.PutIn(1);
    cluster.Logged();
    EXPECT_TRUE(cluster.Poll([&] { return cluster.AreFeedsEmpty(); }));
    const peer::LogRound round = cluster.RoundsWithChanges().at(0).second;
    peer::Request request;
    peer::CopyChanges& copy = *request.mutable_copy_changes();
    copy.set_url(LogUrlOf(kBackups));
    copy.set_proof("folder");
    copy.set_name("changes/late");
    copy.set_reader(round.reader());
    *copy.add_segments() = *std::ranges::find(round.segments(), 1u, &peer::FeedSegment::partition);
    const peer::Response response = Must(SendAs(cluster, cluster.IdOf(1), 0, request));
    EXPECT_TRUE(response.has_changes_copied());
    return response.changes_copied().segments().empty();
  });
}

TEST(Recovery, FailingUploadsLoseNoChange) {
  CutsHoldOnlyWithout({"cursor-before-manifest"}, [](LoggedCluster& cluster) {
    cluster.StartLog();
    cluster.backups().SetFailures(0.1);
    for (int i = 0; i < 40; ++i) {
      cluster.Write(cluster.Order(i));
      cluster.RunFor(1s);
    }
    cluster.backups().SetFailures(0);
    return cluster.ItemsAt(cluster.Logged()) == cluster.Present() && cluster.Log().window.size() == 1;
  });
}

TEST(Recovery, APartitionWithoutAMajorityStopsTheWindowAndLeavesNoHole) {
  LoggedCluster cluster(LoggedCluster::Config(), /*n_val=*/1);
  cluster.at = cluster.FirstOwnerOf(table::kCatalogPartition);
  PartitionId away = 1;
  while (cluster.FirstOwnerOf(away) == cluster.at) ++away;
  cluster.StartLog();
  const table::Item earlier = cluster.PutIn(away);
  const WallMicros before = cluster.Logged();
  cluster.Crash({cluster.FirstOwnerOf(away)});
  const table::Item meanwhile = cluster.PutIn(table::kCatalogPartition);
  const WallMicros during = cluster.Moment();
  cluster.RunFor(30s);
  EXPECT_GE(cluster.Log().lag, 30s);
  EXPECT_THAT(cluster.Log().error, HasSubstr("no majority"));
  EXPECT_FALSE(cluster.On(cluster.recovery().CreatePin("pin", cluster.orders, {})));
  EXPECT_EQ(cluster.ItemsAt(before), Items{earlier});
  EXPECT_THAT(cluster.ItemsAt(during), ElementsAre(HasSubstr("cannot be restored")));

  cluster.StartAll();
  cluster.Logged();
  EXPECT_EQ(cluster.Log().window.size(), 1u);
  EXPECT_EQ(cluster.ItemsAt(during), (Items{earlier, meanwhile}));
  EXPECT_TRUE(cluster.Poll([&] { return cluster.Log().error.empty(); }));
}

TEST(Recovery, TheLogHasAllThatABackupBesideItHas) {
  SimClusterConfig config = LoggedCluster::Config();
  config.service.log_round_interval = ServiceConfig().log_round_interval;
  const auto holds = [](LoggedCluster& cluster) {
    cluster.StartLog();
    const table::Item item = cluster.PutIn(1);
    EXPECT_EQ(RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate)).error, "");
    return cluster.ItemsAt(BackupJob::kLatest) == Items{item};
  };
  CutsHoldOnlyWithout({"backup-outruns-the-log"}, holds, config);
}

TEST(Recovery, TablesOfAnOlderBackupDoNotContinueTheLog) {
  CutsHoldOnlyWithout({"older-backup-continues-the-log"}, [](LoggedCluster& cluster) {
    cluster.StartLog();
    EXPECT_EQ(RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate)).error, "");
    cluster.PutIn(1);
    cluster.Logged();

    TestCluster heir(LoggedCluster::Config(cluster.config().planted), /*seed=*/43);
    heir.RunFor(cluster.now() - heir.now() + 1min);
    heir.backups().files(kBackups) = cluster.files();
    EXPECT_EQ(RunJob(heir, 0, JobOf(BackupJob::Kind::kRestore)).error, "");
    const LogSettings take_over{kBackups, /*days=*/0, /*take_over=*/true};
    const auto taken = heir.world().Await(heir.node(0).scope(0), heir.node(0).service().recovery(0).SetLog(take_over));
    return !taken && taken.error().message.contains("was restored from a backup");
  });
}

// ---- Holes

TEST(Recovery, ADestinationThatIsDownStopsNoWriteAndDoesNotFillTheDisks) {
  SimClusterConfig config = LoggedCluster::Config();
  config.service.log_backlog_bytes = 1u << 20;
  const auto holds = [](LoggedCluster& cluster) {
    cluster.StartLog();
    const table::Item earlier = cluster.PutIn(1);
    const WallMicros before = cluster.Logged();
    cluster.backups().SetFailures(1);
    cluster.PutIn(2);
    cluster.RunFor(1min);
    EXPECT_TRUE(cluster.Log().is_current) << "the backlog is below the limit";
    EXPECT_GT(cluster.Log().backlog_bytes, 0u);
    EXPECT_THAT(cluster.Log().error, HasSubstr("does not answer"));
    for (int i = 0; i < 60; ++i) {  // Each change counts twice.
      EXPECT_EQ(cluster.Write(cluster.Order(i, "tag", 10'000)), table::Written::Outcome::kDone);
      cluster.RunFor(100ms);
    }
    const WallMicros during = cluster.Moment();
    if (!cluster.Poll([&] { return cluster.AreFeedsEmpty() && !cluster.Log().is_current; })) return false;

    cluster.backups().SetFailures(0);
    EXPECT_EQ(cluster.ItemsAt(cluster.Logged()), cluster.Present());
    EXPECT_EQ(cluster.Log().window.size(), 2u);
    EXPECT_EQ(cluster.ItemsAt(before), Items{earlier});
    EXPECT_THAT(cluster.ItemsAt(during), ElementsAre(HasSubstr("after a hole")));
    return true;
  };
  CutsHoldOnlyWithout({"backlog-is-unlimited"}, holds, config);
}

TEST(Recovery, AnAcceptedLossMakesAHole) {
  const auto holds = [](LoggedCluster& cluster) {
    cluster.at = 2;
    cluster.StartLog();
    const table::Item earlier = cluster.PutIn(1);
    const WallMicros before = cluster.Logged();
    const ClusterId id = cluster.NewestTopology()->cluster;
    const std::vector<NodeId> lost{cluster.IdOf(0), cluster.IdOf(1)};
    cluster.Crash({0, 1});
    cluster.Decide(ForceTopology{{id, lost, "ada", 0}});
    cluster.Decide(ReplaceMember{lost[0], cluster.MemberOf(3)});
    cluster.Decide(AcceptLoss{{id, {lost[1]}, "ada", 0}, {0, 1, 2, 3, 4, 5, 6, 7}});
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.NewestTopology()->change_since == 0; }));
    cluster.Decide(ReplaceMember{lost[1], cluster.MemberOf(4)});
    EXPECT_EQ(cluster.AwaitRest(), "");
    const table::Item later = cluster.PutIn(2);
    if (!cluster.Poll([&] { return cluster.Log().window.size() == 2; })) return false;
    EXPECT_EQ(cluster.ItemsAt(cluster.Logged()), (Items{earlier, later}));
    EXPECT_EQ(cluster.ItemsAt(before), Items{earlier});
    return true;
  };
  CutsHoldOnlyWithout({"reader-outlives-loss"}, holds, LoggedCluster::Config(kNoBug, 3, /*spares=*/2));
}

TEST(Recovery, ALogGoesOnAfterAStopAndInTheClusterThatTakesItOver) {
  LoggedCluster cluster;
  cluster.StartLog();
  const table::Item first = cluster.PutIn(1);
  const WallMicros before = cluster.Logged();
  Must(cluster.On(cluster.recovery().SetLog({})));
  const table::Item second = cluster.PutIn(2);
  EXPECT_TRUE(cluster.Poll([&] { return cluster.AreFeedsEmpty(); }));
  const WallMicros stopped = cluster.Moment();
  cluster.StartLog(/*days=*/7);
  EXPECT_EQ(Must(cluster.On(cluster.recovery().SetLog({kBackups, /*days=*/0}))).days, 7u);
  const WallMicros restarted = cluster.Logged();
  EXPECT_EQ(cluster.Log().window.size(), 2u);

  TestCluster heir(LoggedCluster::Config(), /*seed=*/43);
  heir.RunFor(cluster.now() - heir.now() + 1min);
  heir.backups().files(kBackups) = cluster.files();
  RecoveryHandler& log = heir.node(0).service().recovery(0);
  const auto set = [&](bool take_over) {
    return heir.world().Await(heir.node(0).scope(0), log.SetLog({kBackups, /*days=*/0, take_over}));
  };
  EXPECT_EQ(CodeOf(set(false)), Errc::kWrongCluster);
  EXPECT_EQ(CodeOf(set(true)), Errc::kConflict) << "the heir has no tables yet";
  ASSERT_EQ(RunJob(heir, 0, cluster.From(BackupJob::kLatest)).error, "");
  EXPECT_EQ(Must(set(true)).days, 7u) << "as in the folder";
  ASSERT_TRUE(heir.RunUntil([&] { return log.LastSeenLog().is_current; }));
  EXPECT_EQ(log.LastSeenLog().window.size(), 3u);

  cluster.files() = heir.backups().files(kBackups);
  EXPECT_EQ(cluster.ItemsAt(before), Items{first});
  EXPECT_THAT(cluster.ItemsAt(stopped), ElementsAre(HasSubstr("after a hole")));
  EXPECT_EQ(cluster.ItemsAt(restarted), (Items{first, second}));
  EXPECT_EQ(cluster.ItemsAt(BackupJob::kLatest), (Items{first, second}));
  ASSERT_TRUE(cluster.Poll([&] { return cluster.Log().error.find("taken over") != std::string::npos; }));
  const SimBackupFolders::Files taken = cluster.files();
  cluster.PutIn(3);
  cluster.RunFor(10s);
  EXPECT_TRUE(cluster.files() == taken);
}

// As after all volumes have gone back to snapshots.
TEST(Recovery, AFolderWithLaterRoundsThanTheCatalogMakesAHole) {
  LoggedCluster cluster, ahead;
  for (LoggedCluster* each : {&cluster, &ahead}) each->StartLog();
  const table::Item undone = ahead.PutIn(1, "undone");
  ahead.RunFor(10s);
  const WallMicros before = ahead.Logged();
  cluster.Crash({0, 1, 2});
  cluster.RunFor(ahead.now() - cluster.now() + 10s);
  cluster.files() = ahead.files();
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  const table::Item afterwards = cluster.PutIn(2);
  ASSERT_TRUE(cluster.Poll([&] { return cluster.Log().window.size() == 2; }));
  EXPECT_EQ(cluster.ItemsAt(cluster.Logged()), Items{afterwards});
  EXPECT_EQ(cluster.ItemsAt(before), Items{undone});
}

// The name of the undone round ends in a random number, of which each digit becomes `digit`.
bool IgnoresAnUndoneRound(std::string_view bug, char digit) {
  constexpr size_t kRandomDigits = 16;
  LoggedCluster cluster(LoggedCluster::Config(bug)), ahead(LoggedCluster::Config(bug));
  for (LoggedCluster* each : {&cluster, &ahead}) each->StartLog();
  cluster.Crash({0, 1, 2});
  ahead.PutIn(1, "undone");
  EXPECT_TRUE(ahead.Poll([&] { return !ahead.RoundsWithChanges().empty(); }));
  EXPECT_EQ(FilesIn(ahead, "log/rounds/").size(), FilesIn(cluster, "log/rounds/").size() + 1);
  auto undone = ahead.files().extract(ahead.RoundsWithChanges().back().first);
  undone.key().replace(undone.key().size() - kRandomDigits, kRandomDigits, kRandomDigits, digit);
  cluster.files() = ahead.files();
  cluster.files().insert(std::move(undone));
  cluster.StartAll();
  EXPECT_TRUE(cluster.AwaitWhole());
  const table::Item afterwards = cluster.PutIn(2);
  const Items restored = cluster.ItemsAt(cluster.Logged());
  EXPECT_EQ(cluster.Log().window.size(), 1u);
  return restored == Items{afterwards};
}

TEST(Recovery, OneRoundThatTheCatalogLacksIsNoPartOfAnyCut) {
  for (const std::string_view bug : {kNoBug, std::string_view("unknown-round-stays")})
    EXPECT_EQ(IgnoresAnUndoneRound(bug, '0') && IgnoresAnUndoneRound(bug, 'f'), bug == kNoBug);
}

TEST(Recovery, TheLogResumesAfterTheCatalogWasLostAndAllOtherNodesHaveRestarted) {
  LoggedCluster cluster(LoggedCluster::Config(kNoBug, 3, /*spares=*/1), /*n_val=*/1);
  const size_t owner = cluster.FirstOwnerOf(table::kCatalogPartition);
  cluster.at = (owner + 1) % 3;
  cluster.StartLog(/*days=*/7);
  cluster.RunFor(10s);
  const ClusterId id = cluster.NewestTopology()->cluster;
  const NodeId lost = cluster.IdOf(owner);
  cluster.Crash({0, 1, 2});
  for (const size_t node : {cluster.at, (owner + 2) % 3}) cluster.node(node).Start();
  cluster.RunFor(30s);
  cluster.Decide(ReplaceMember{lost, cluster.MemberOf(3)});
  cluster.Decide(AcceptLoss{{id, {lost}, "ada", 0}, {0, 1, 2, 3, 4, 5, 6, 7}});
  ASSERT_TRUE(cluster.Poll([&] { return cluster.On(cluster.recovery().ReadLog()).value_or(LogStatus()).is_current; }));
  EXPECT_EQ(cluster.Log().days, 7u);
  EXPECT_EQ(cluster.Log().window.size(), 2u);
}

// ---- Clocks

TEST(Recovery, OneClockThatIsYearsOffDoesNoHarm) {
  for (const Duration skew : {5 * kOneYear, -5 * kOneYear}) {
    LoggedCluster cluster;
    cluster.StartLog();
    cluster.at = cluster.FirstOwnerOf(table::kCatalogPartition);
    cluster.node(cluster.at).SetSkew(skew);
    const table::Item earlier = cluster.PutIn(table::kCatalogPartition, "earlier");
    const WallMicros between = cluster.Moment();
    const table::Item later = cluster.PutIn(table::kCatalogPartition, "later");
    cluster.RunFor(1min);
    EXPECT_EQ(cluster.ItemsAt(cluster.Logged()), Items{later});
    EXPECT_EQ(cluster.ItemsAt(between), Items{earlier});
    EXPECT_EQ(cluster.Log().window.size(), 1u);
    EXPECT_EQ(cluster.Log().ahead, 0s);
  }
}

TEST(Recovery, TimesAndPinsWorkAfterTheClocksWereWrong) {
  const std::vector<std::vector<Duration>> skews{{kOneYear}, {1h, 2h}, {1h, -1min}, {-1h}, {-240h}, {-100s}};
  for (const std::vector<Duration>& steps : skews) {
    SCOPED_TRACE(fmt::format("{} us, then {}", steps.front().count(), steps.back().count()));
    LoggedCluster cluster;
    cluster.StartLog();
    cluster.RunFor(1min);
    const table::Item first = cluster.PutIn(1);
    const WallMicros before = cluster.Logged();
    cluster.RunFor(70s);
    const table::Item second = cluster.PutIn(2);
    for (const Duration skew : steps) {
      cluster.SetAllClocks(skew);
      cluster.RunFor(40s);
    }
    cluster.SetAllClocks(0s);
    cluster.RunFor(30s);
    EXPECT_GE(cluster.Log().ahead, steps.front() / 2);
    const table::Item third = cluster.PutIn(3);
    const WallMicros after = cluster.Logged();
    const table::Item fourth = cluster.PutIn(4);
    const std::string pin = cluster.NewPin();
    cluster.PutIn(5);
    cluster.AwaitPin(pin);
    EXPECT_LE(cluster.Log().window.back().latest_us, cluster.Moment());
    EXPECT_EQ(cluster.ItemsAt(before), Items{first});
    EXPECT_EQ(cluster.ItemsAt(after), (Items{first, second, third}));
    EXPECT_EQ(cluster.ItemsAt(cluster.From(0, pin)), (Items{first, second, third, fourth}));
    cluster.Logged();
    EXPECT_EQ(cluster.ItemsAt(cluster.LatestListed()), cluster.Present());
  }
}

TEST(Recovery, ALogThatStartsWhileTheClocksAreAheadHasThePresentAfterwards) {
  CutsHoldOnlyWithout({"time-is-always-the-stamp"}, [](LoggedCluster& cluster) {
    cluster.SetAllClocks(48h);
    cluster.RunFor(30s);
    cluster.StartLog();
    cluster.SetAllClocks(0s);
    cluster.RunFor(30s);
    const table::Item item = cluster.PutIn(1);
    const WallMicros time = cluster.Moment();
    cluster.RunFor(5s);
    cluster.PutIn(2);
    return cluster.ItemsAt(time) == Items{item};
  });
}

TEST(Recovery, AClusterThatIsLostWhileItsClocksAreBehindKeepsItsTimes) {
  CutsHoldOnlyWithout({"last-span-wins"}, [](LoggedCluster& cluster) {
    cluster.StartLog();
    const table::Item earlier = cluster.PutIn(1);
    cluster.RunFor(30s);
    const WallMicros before = cluster.Moment();
    cluster.RunFor(2min);
    cluster.PutIn(2);
    cluster.SetAllClocks(-140s);
    cluster.RunFor(30s);
    cluster.PutIn(3);
    cluster.RunFor(5s);
    EXPECT_EQ(cluster.ItemsAt(BackupJob::kLatest), cluster.Present());
    EXPECT_EQ(cluster.ItemsAt(cluster.LatestListed()), cluster.Present());
    return cluster.ItemsAt(before) == Items{earlier};
  });
}

// ---- Backups

constexpr size_t kPartsPerOrder = 6;

// Each transaction has new items, so that no later one mends a cut.
Async<> KeepOrdering(LoggedCluster* cluster, const bool* stops) {
  for (int number = 0; !*stops; ++number) {
    std::vector<table::TableWrite> writes;
    for (size_t part = 0; part < kPartsPerOrder; ++part) {
      const table::Item item =
          table::ItemWith({{"pk", table::Text(std::to_string(part))}, {"sk", table::Text(std::to_string(number))}});
      writes.push_back({cluster->orders, {table::WriteItem::Kind::kPut, item}});
    }
    EXPECT_TRUE(co_await cluster->tables().Transact(std::move(writes), "", cluster->tables().NewDeadline()));
  }
}

TEST(Recovery, ABackupUnderTransactionsIsOneCut) {
  CutsHoldOnlyWithout({"reader-begins-after-snapshots", "cut-precedes-snapshots"}, [](LoggedCluster& cluster) {
    bool stops = false;
    cluster.node(cluster.at).scope(0).Spawn(KeepOrdering(&cluster, &stops));
    cluster.RunFor(1s);
    cluster.backups().SetLatency(20ms, 400ms);
    const BackupProgress made = RunJob(cluster, 1, JobOf(BackupJob::Kind::kCreate));
    stops = true;
    cluster.RunFor(5s);
    EXPECT_NE(made.cut_us, 0u);
    EXPECT_THAT(made.gaps, IsEmpty());
    EXPECT_TRUE(cluster.Poll([&] { return cluster.AreFeedsEmpty(); })) << "the backup has ended its reader";
    const Items items = Must(cluster.Restored(JobOf(BackupJob::Kind::kRestore))).tables["orders"];
    size_t last = 0;
    for (const table::Item& item : items) last = std::max(last, std::stoul(table::TextIn(item, "sk")));
    return items.size() == (last + 1) * kPartsPerOrder;
  });
}

TEST(Recovery, ATableThatIsDeletedDuringABackupIsNotInItsCut) {
  LoggedCluster cluster;
  cluster.PutIn(1);
  cluster.backups().SetLatency(2s, 2s);
  const std::string backup = StartJob(cluster, cluster.at, JobOf(BackupJob::Kind::kCreate));
  const auto has_catalog = [](const auto& file) { return file.second.find("orders") != Bytes::npos; };
  ASSERT_TRUE(cluster.RunUntil([&] { return std::ranges::any_of(cluster.files(), has_catalog); }));
  cluster.DeleteTable();
  EXPECT_THAT(AwaitJob(cluster, cluster.at, backup).gaps, IsEmpty());
  EXPECT_THAT(Must(cluster.Restored(JobOf(BackupJob::Kind::kRestore))).tables, IsEmpty());
}

TEST(Recovery, AMemberThatIsDownSinceTheStartHindersNeitherACutNorTheLog) {
  LoggedCluster cluster;
  const table::Item item = cluster.PutIn(1);
  cluster.Crash({0, 1, 2});
  for (const size_t node : {0u, 1u}) cluster.node(node).Start();
  cluster.RunFor(1min);
  EXPECT_NE(RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate)).cut_us, 0u);
  cluster.StartLog();
  EXPECT_EQ(cluster.ItemsAt(cluster.Logged()), Items{item});
}

TEST(Recovery, TheReaderOfADeadBackupIsDropped) {
  CutsHoldOnlyWithout({"lease-never-ends"}, [](LoggedCluster& cluster) {
    cluster.backups().SetLatency(2s, 2s);
    const std::string backup = StartJob(cluster, 1, JobOf(BackupJob::Kind::kCreate));
    EXPECT_TRUE(cluster.RunUntil([&] { return ProgressOf(cluster, 1, backup).parts_done > 0; }));
    cluster.Crash({1});
    cluster.StartAll();
    EXPECT_TRUE(cluster.AwaitWhole());
    cluster.PutIn(1, "kept");
    cluster.RunFor(15min);
    EXPECT_FALSE(cluster.AreFeedsEmpty());
    cluster.RunFor(6min);
    cluster.PutIn(1, "after the lease");
    return cluster.Poll([&] { return cluster.AreFeedsEmpty(); });
  });
}

// ---- Restores

TEST(Recovery, ANameMeansTheTableThatHadItAtTheTime) {
  LoggedCluster cluster;
  const table::Item in_base = cluster.PutIn(1);
  cluster.StartLog();
  const table::Item in_log = cluster.PutIn(2);
  const WallMicros first = cluster.Moment();
  cluster.DeleteTable();
  ASSERT_TRUE(
      cluster.Poll([&] { return !cluster.On(cluster.tables().Load("orders", cluster.tables().NewDeadline())); }));
  const WallMicros none = cluster.Moment();
  cluster.orders = cluster.CreateTable(table::Orders());
  const table::Item of_second = cluster.PutIn(3);
  EXPECT_EQ(cluster.ItemsAt(cluster.Logged()), Items{of_second});
  EXPECT_THAT(cluster.RestoreAs("copy", cluster.From(none)).error, HasSubstr("there was no table orders"));
  EXPECT_EQ(cluster.RestoreAs("copy", cluster.From(first)).error, "");
  cluster.orders = cluster.Load("copy");
  EXPECT_EQ(cluster.Present(), (Items{in_base, in_log}));
}

TEST(Recovery, DeletionsAndRepeatedValuesReachTheTableAndItsIndexes) {
  CutsHoldOnlyWithout({"any-change-is-replayed", "absent-item-keeps-no-stamp"}, [](LoggedCluster& cluster) {
    const table::KeyAttribute number{"n", table::Type::kNumber}, bytes{"b", table::Type::kBinary, true};
    const table::Index local{0, "local", false, {number, {"tag", table::Type::kString, true}}, true};
    cluster.orders = cluster.CreateTable({"typed", {0, {number, bytes}, {local, table::ByTag()}}});
    const auto item = [](const char* key, const char* tag) {
      return table::ItemWith({{"n", table::Number(key)},
                              {"b", {table::Type::kBinary, std::string("\0\xff\0\1", 4) + key}},
                              {"tag", table::Text(tag)}});
    };
    for (const char* key : {"-1.5", "0", "1e30", "7"}) cluster.Write(item(key, "old"));
    cluster.StartLog();
    cluster.Write(item("-1.5", "old"), kDeleteItem);
    cluster.Write(item("0", "old"), kDeleteItem);
    for (const char* key : {"1e30", "7", "0.001"}) cluster.Write(item(key, "new"));
    cluster.Logged();
    cluster.Write(item("0.001", "new"), kDeleteItem);
    for (const char* key : {"0", "1e30"}) cluster.Write(item(key, "old"));
    EXPECT_THAT(cluster.RestoreAs("copy", cluster.From(cluster.Logged())).gaps, IsEmpty());
    cluster.orders = cluster.Load("copy");
    cluster.RunFor(5s);
    const Items wanted{item("0", "old"), item("1e30", "old"), item("7", "new")};
    return cluster.Present() == wanted && cluster.Present(cluster.global()) == wanted &&
           cluster.Present(&cluster.orders->schema().indexes.front()) == wanted;
  });
}

TEST(Recovery, NoItemExpiresBeforeTheChangeThatRenewsIt) {
  CutsHoldOnlyWithout({"item-expires-while-filling"}, [](LoggedCluster& cluster) {
    cluster.StartLog();
    const uint64_t soon = cluster.Moment() / 1'000'000 + 30;
    for (const int number : {1, 2}) cluster.Write(cluster.Order(number, "tag", 1, soon));
    cluster.Logged();
    const table::Item renewed = cluster.Order(1, "tag", 1, soon + 3600);
    cluster.Write(renewed);
    const WallMicros time = cluster.Logged();
    auto renewal = cluster.files().extract("log/" + cluster.RoundsWithChanges().back().second.files(0).name());
    cluster.DeleteTable();
    cluster.RunFor(10s);
    EXPECT_THAT(cluster.RestoreAs("", cluster.From(time)).gaps, ::testing::Contains(HasSubstr("stays CREATING")));
    cluster.RunFor(3min);
    cluster.files().insert(std::move(renewal));
    EXPECT_THAT(cluster.RestoreAs("", cluster.From(time)).gaps, IsEmpty());
    cluster.orders = cluster.Load("orders");
    // The other item expires now.
    return cluster.Poll([&] { return cluster.Present() == Items{renewed}; });
  });
}

TEST(Recovery, ATimeAfterAMissingOrDamagedRoundIsRefused) {
  CutsHoldOnlyWithout({"gap-in-versions-ignored"}, [](LoggedCluster& cluster) {
    cluster.StartLog();
    const table::Item earlier = cluster.PutIn(1);
    const WallMicros before = cluster.Logged();
    cluster.PutIn(2);
    cluster.Logged();
    const WallMicros after = cluster.Logged();
    const auto is_refused = [&] {
      EXPECT_EQ(cluster.ItemsAt(before), Items{earlier});
      return ::testing::Value(cluster.ItemsAt(after),
                              ElementsAre(HasSubstr("files of the log are missing or damaged")));
    };
    const std::string round = cluster.RoundsWithChanges().back().first;
    cluster.files().at(round).back() ^= 1;
    const bool if_damaged = is_refused();
    cluster.files().erase(round);
    return if_damaged && is_refused();
  });
}

TEST(Recovery, AMissingOrDamagedFileOfChangesIsNamedAndItsTableDoesNotBecomeActive) {
  LoggedCluster cluster;
  cluster.StartLog();
  cluster.PutIn(1);
  const WallMicros time = cluster.Logged();
  const std::string name = cluster.RoundsWithChanges().at(0).second.files(0).name();
  const auto expect_refusal = [&](const std::string& as) {
    EXPECT_THAT(cluster.RestoreAs(as, cluster.From(time)).gaps,
                ElementsAre(HasSubstr(name), HasSubstr("stays CREATING")));
    EXPECT_EQ(cluster.Load(as)->definition.state, table::State::kCreating);
  };
  Bytes& content = cluster.files().at("log/" + name);
  content[content.size() / 2] ^= 1;
  expect_refusal("damaged");
  content.pop_back();
  expect_refusal("short");
  cluster.files().erase("log/" + name);
  expect_refusal("missing");
}

TEST(Recovery, TheLatestTimeIsRefusedIfTheLastRoundIsDamaged) {
  LoggedCluster cluster;
  cluster.StartLog();
  const table::Item item = cluster.PutIn(1);
  const WallMicros before = cluster.Logged();
  cluster.Logged();
  cluster.files().at(FilesIn(cluster, "log/rounds/").back()).back() ^= 1;
  EXPECT_THAT(cluster.ItemsAt(BackupJob::kLatest), ElementsAre(HasSubstr("the latest changes are lost")));
  EXPECT_EQ(cluster.ItemsAt(before), Items{item});
}

TEST(Recovery, AVerificationWithoutAnIdReadsTheLog) {
  LoggedCluster cluster;
  cluster.StartLog();
  cluster.PutIn(1);
  cluster.Logged();
  cluster.Logged();  // The loss of the last round leaves no trace.
  const BackupProgress sound = RunJob(cluster, 0, JobOf(BackupJob::Kind::kVerify));
  EXPECT_EQ(sound.error, "");
  EXPECT_THAT(sound.gaps, IsEmpty());
  const auto [name, round] = cluster.RoundsWithChanges().at(0);
  cluster.files().erase("log/" + round.files(0).name());
  EXPECT_THAT(RunJob(cluster, 0, JobOf(BackupJob::Kind::kVerify)).gaps,
              ElementsAre(AllOf(StartsWith("in the log: "), HasSubstr(round.files(0).name()))));
  cluster.files().erase(name);
  EXPECT_THAT(RunJob(cluster, 0, JobOf(BackupJob::Kind::kVerify)).gaps,
              ElementsAre(AllOf(StartsWith("in the log: "), HasSubstr("missing or damaged"))));
}

TEST(Recovery, TheClusterFinishesARestoreAfterTheLeaderOfTheCatalogHasDied) {
  LoggedCluster cluster;
  const size_t leader = cluster.FirstOwnerOf(table::kCatalogPartition);
  cluster.at = (leader + 1) % 3;
  for (PartitionId partition = 0; partition < 8; ++partition) cluster.PutIn(partition, "in the base");
  cluster.StartLog();
  cluster.PutIn(1, "in the log");
  cluster.Write(cluster.ItemIn(2), kDeleteItem);
  const Items wanted = cluster.Present();
  TableRestore restore{cluster.orders->definition, cluster.orders->schema().id, cluster.Logged()};
  restore.target.name = "copy";
  cluster.PutIn(3, "too late");
  cluster.backups().SetLatency(2s, 2s);
  Must(cluster.On(cluster.recovery().StartRestore(restore)));
  cluster.orders = cluster.Load("copy");
  ASSERT_TRUE(cluster.Poll([&] { return !cluster.Present().empty(); }));
  ASSERT_EQ(cluster.Load("copy")->definition.state, table::State::kCreating);
  cluster.Crash({leader});
  ASSERT_TRUE(cluster.Poll([&] { return cluster.Load("copy")->definition.state == table::State::kActive; }));
  EXPECT_EQ(cluster.Present(), wanted);
  EXPECT_EQ(cluster.Log().restore_error, "");
}

// ---- Pins and retention

TEST(Recovery, APinHasAllEarlierWritesAndNothingOfTheMigrationThatFollows) {
  CutsHoldOnlyWithout({"pin-goes-by-the-time", "pin-raises-no-clock"}, [](LoggedCluster& cluster) {
    cluster.StartLog();
    const table::Item behind = cluster.PutIn(2, "old");
    cluster.AdvanceClockOf(1, 1min);
    const table::Item ahead = cluster.PutIn(1, "old");
    const std::string pin = cluster.NewPin();
    for (const PartitionId partition : {2u, 1u}) cluster.PutIn(partition, "migrated");
    cluster.AwaitPin(pin);
    return cluster.ItemsAt(cluster.From(0, pin)) == Items{behind, ahead};
  });
}

TEST(Recovery, RequestsAboutPinsEndInTimeWhileTheDestinationHangs) {
  LoggedCluster cluster;
  cluster.StartLog();
  cluster.backups().SetLatency(1min, 1min);
  const TimePoint began = cluster.now();
  EXPECT_EQ(CodeOf(cluster.On(cluster.recovery().CreatePin("late", cluster.orders, {}))), Errc::kTimeout);
  cluster.backups().SetLatency(1ms, 1ms);
  EXPECT_EQ(CodeOf(cluster.On(cluster.recovery().ListPins())), Errc::kTimeout) << "it waits for its turn";
  EXPECT_LE(cluster.now() - began, 31s);
  cluster.RunFor(2min);
  EXPECT_THAT(Must(cluster.On(cluster.recovery().ListPins())), IsEmpty()) << "no pin is made after its timeout";
}

TEST(Recovery, ADamagedPinIsLostAndHindersNothing) {
  SimClusterConfig config = LoggedCluster::Config();
  config.service.log_day = 1min;
  LoggedCluster cluster(config);
  cluster.StartLog(/*days=*/1);
  const std::string damaged = cluster.NewPin(), first_base = FilesIn(cluster, "log/manifests/").at(0);
  cluster.files().at("log/" + PinFileOf(damaged)).back() ^= 1;
  EXPECT_EQ(Must(cluster.On(cluster.recovery().LoadPin(damaged))).state, Pin::State::kLost);
  EXPECT_TRUE(cluster.Poll([&] { return !cluster.files().contains(first_base); }));
  const std::string sound = cluster.NewPin();
  EXPECT_THAT(Must(cluster.On(cluster.recovery().ListPins())), ElementsAre(::testing::Field(&Pin::id, sound)));
  Must(cluster.On(cluster.recovery().DeletePin(damaged)));
  EXPECT_EQ(CodeOf(cluster.On(cluster.recovery().LoadPin(damaged))), Errc::kNotFound);
}

TEST(Recovery, TheFirstBaseOfAWeekOrOfAStartUsesNoEarlierPacks) {
  SimClusterConfig config = LoggedCluster::Config();
  config.service.log_day = 20s;
  LoggedCluster cluster(config);
  cluster.PutIn(1);
  const auto await_bases = [&](size_t count) {
    EXPECT_TRUE(cluster.Poll([&] { return FilesIn(cluster, "log/manifests/").size() == count; }, 10min));
  };
  cluster.StartLog();
  await_bases(15);
  cluster.Logged();
  Must(cluster.On(cluster.recovery().SetLog({})));
  cluster.RunFor(5s);
  cluster.StartLog();
  await_bases(16);
  std::string kinds;
  for (const std::string& name : FilesIn(cluster, "log/manifests/")) {
    peer::BackupManifest manifest;
    Must(DecodeBackupBlock(cluster.files().at(name), &manifest));
    kinds += manifest.parent().empty() ? 'F' : 'i';
  }
  EXPECT_THAT(kinds, ::testing::MatchesRegex("Fi{0,6}(Fi{5,6})+(Fi{0,6})?F"));
}

TEST(Recovery, AJobDeletesNoBase) {
  LoggedCluster cluster;
  cluster.StartLog();
  const std::string base = FilesIn(cluster, "log/manifests/").at(0);
  BackupJob deletion = JobOf(BackupJob::Kind::kDelete, base.substr(base.rfind('/') + 1));
  deletion.url = LogUrlOf(kBackups);
  EXPECT_THAT(RunJob(cluster, 0, deletion).error, HasSubstr("is a base of a log"));
  EXPECT_TRUE(cluster.files().contains(base));
}

TEST(Recovery, RetentionKeepsTheWindowAndThePinsAndDeletesTheRest) {
  static constexpr Duration kDay = 10min;
  SimClusterConfig config = LoggedCluster::Config();
  config.service.log_day = kDay;
  const auto holds = [](LoggedCluster& cluster) {
    cluster.StartLog(/*days=*/1);
    const table::Item pinned = cluster.PutIn(1, "pinned");
    const std::string pin = cluster.NewPin();
    cluster.AwaitPin(pin);
    const std::string first_round = cluster.RoundsWithChanges().at(0).first;
    const WallMicros early = cluster.Logged();
    cluster.RunFor(kDay * 24 / 10);
    const table::Item recent = cluster.PutIn(1, "recent");
    cluster.RunFor(kDay / 10);
    const WallMicros in_window = cluster.Moment();
    cluster.PutIn(1, "present");
    cluster.RunFor(kDay * 9 / 10);
    if (cluster.ItemsAt(in_window) != Items{recent} || cluster.ItemsAt(cluster.From(0, pin)) != Items{pinned})
      return false;
    EXPECT_GT(cluster.Log().window.at(0).earliest_us, early);

    Must(cluster.On(cluster.recovery().DeletePin(pin)));
    EXPECT_TRUE(cluster.Poll([&] { return !cluster.files().contains(first_round); }));
    EXPECT_EQ(FilesIn(cluster, "log/manifests/").size(), 2u);
    EXPECT_EQ(cluster.ItemsAt(in_window), Items{recent});
    return true;
  };
  CutsHoldOnlyWithout({"base-before-window-deleted", "rounds-of-earlier-base-deleted", "pin-keeps-no-base"}, holds,
                      config);
}

}  // namespace
}  // namespace dynamo::sim

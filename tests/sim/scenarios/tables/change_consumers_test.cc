// Writers that outrun the log or an index are slowed down.
#include "node/service/shard/shard.h"
#include "tests/sim/scenarios/tables/logged_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

// Clients that write large items to one partition key, each after the answer to its last one.
class BulkLoad {
 public:
  BulkLoad(OrdersCluster* cluster, int clients, size_t item_bytes) {
    for (int client = 0; client < clients; ++client)
      cluster->node(cluster->at).scope(0).Spawn(KeepWriting(cluster, client, item_bytes, state_));
  }
  ~BulkLoad() { state_->is_over = true; }
  BulkLoad(const BulkLoad&) = delete;
  BulkLoad& operator=(const BulkLoad&) = delete;

  int refused() const { return state_->refused; }

 private:
  struct State {
    bool is_over = false;
    int refused = 0;
    Rng rng{1};
  };

  static Async<> KeepWriting(OrdersCluster* cluster, int client, size_t item_bytes, std::shared_ptr<State> state) {
    // Random, because the log compresses its files.
    std::string text(item_bytes, ' ');
    for (char& letter : text) letter = static_cast<char>('0' + state->rng.Below(64));
    for (uint64_t number = 0; !state->is_over; ++number) {
      table::WriteItem write{table::WriteItem::Kind::kPut,
                             table::ItemWith({{"pk", table::Text("ann")},
                                              {"sk", table::Text(std::to_string(client))},
                                              {"text", table::Text(std::to_string(number) + text)}})};
      const auto written =
          co_await cluster->tables().Write(cluster->orders, std::move(write), cluster->tables().NewDeadline());
      if (written && written->outcome == table::Written::Outcome::kDone) continue;
      ++state->refused;
      co_await cluster->node(cluster->at).service().shard(0).context().env.Sleep(200ms);
    }
  }

  std::shared_ptr<State> state_ = std::make_shared<State>();
};

// The clients can write 4 MB a second, and the destination takes 2 MB of compressed files.
Duration LagOfTheLogUnderLoad(std::string_view bug) {
  SimClusterConfig config = LoggedCluster::Config(bug, /*members=*/1);
  config.service.log_round_interval = ServiceConfig().log_round_interval;
  config.disk.sync_min = config.disk.sync_max = 25ms;
  LoggedCluster cluster(config, /*n_val=*/1);
  cluster.StartLog();
  cluster.backups().SetBytesPerSecond(2'000'000);
  const BulkLoad load(&cluster, /*clients=*/1, /*item_bytes=*/100'000);
  cluster.RunFor(50s);
  EXPECT_EQ(load.refused(), 0);
  return Duration(cluster.client_clock().WallNow() - cluster.Log().window.back().latest_us);
}

TEST(ChangeConsumers, TheLogKeepsUpWithWritersThatAreFasterThanItsDestination) {
  EXPECT_LT(LagOfTheLogUnderLoad(kNoBug), 20s);
  EXPECT_GT(LagOfTheLogUnderLoad("consumers-slow-no-writer"), 30s);
}

// The clients can pass the limit of the backlog before the first round.
bool LogIsWholeAfterABurst(std::string_view bug) {
  SimClusterConfig config = LoggedCluster::Config(bug, /*members=*/1);
  config.service.log_round_interval = ServiceConfig().log_round_interval;
  config.service.log_backlog_bytes = 32u << 20;
  config.disk.sync_min = config.disk.sync_max = 25ms;
  LoggedCluster cluster(config, /*n_val=*/1);
  cluster.StartLog();
  cluster.backups().SetBytesPerSecond(500'000);
  {
    const BulkLoad load(&cluster, /*clients=*/4, /*item_bytes=*/100'000);
    cluster.RunFor(25s);
  }
  cluster.RunFor(40s);
  return cluster.Log().is_current && cluster.Log().window.size() == 1;
}

TEST(ChangeConsumers, ABurstMakesNoHoleAtASlowDestination) {
  EXPECT_TRUE(LogIsWholeAfterABurst(kNoBug));
  EXPECT_FALSE(LogIsWholeAfterABurst("backlog-sets-no-write-budget"));
}

Duration PausesOfWriters(LoggedCluster& cluster) {
  return std::chrono::milliseconds(cluster.Sample("dynamo_table_writers_paused_milliseconds_total"));
}

// The client fills half of the backlog in less than the time between two rounds.
Duration PausesBesideAFastDestination(std::string_view bug) {
  SimClusterConfig config = LoggedCluster::Config(bug, /*members=*/1);
  config.service.log_round_interval = ServiceConfig().log_round_interval;
  config.service.log_backlog_bytes = 48u << 20;
  config.disk.sync_min = config.disk.sync_max = 50ms;
  LoggedCluster cluster(config, /*n_val=*/1);
  cluster.StartLog();
  const BulkLoad load(&cluster, /*clients=*/1, /*item_bytes=*/100'000);
  cluster.RunFor(25s);
  return PausesOfWriters(cluster);
}

TEST(ChangeConsumers, NoWriterWaitsForTheNextRoundOfAnIdleLog) {
  EXPECT_LT(PausesBesideAFastDestination(kNoBug), 1s);
  EXPECT_GT(PausesBesideAFastDestination("backlog-begins-no-round"), 2s);
}

// One node, whose destination has just gone down. Each item takes 2.4 % of the backlog's limit.
class ClusterWithABacklog : public LoggedCluster {
 public:
  explicit ClusterWithABacklog(std::string_view bug) : LoggedCluster(WithLimit(bug), /*n_val=*/1) {
    StartLog();
    backups().SetFailures(1);
  }

  table::Item NextItem() {
    return table::ItemWith({{"pk", table::Text("ann")},
                            {"sk", table::Text(std::to_string(++items_))},
                            {"text", table::Text(std::string(100'000, 'x'))}});
  }
  void WriteItems(int count) {
    for (int i = 0; i < count; ++i) EXPECT_EQ(Write(NextItem()), table::Written::Outcome::kDone);
  }

 private:
  static SimClusterConfig WithLimit(std::string_view bug) {
    SimClusterConfig config = Config(bug, /*members=*/1);
    config.service.log_backlog_bytes = 8u << 20;
    return config;
  }

  int items_ = 0;
};

Duration PausesAfterARestartInAnOutage(std::string_view bug) {
  ClusterWithABacklog cluster(bug);
  cluster.RunFor(30s);
  cluster.WriteItems(30);
  cluster.Crash({0});
  cluster.StartAll();
  cluster.RunFor(10s);
  cluster.WriteItems(3);
  return PausesOfWriters(cluster);
}

TEST(ChangeConsumers, ADestinationThatIsDownSlowsNoWriterAfterARestart) {
  EXPECT_EQ(PausesAfterARestartInAnOutage(kNoBug), 0s);
  EXPECT_GT(PausesAfterARestartInAnOutage("start-counts-as-progress"), 0s);
}

bool CommitsATransactionOfMoreThanItsWriteBudget(std::string_view bug) {
  ClusterWithABacklog cluster(bug);
  cluster.WriteItems(24);
  cluster.RunFor(3s);
  std::vector<table::TableWrite> writes(4);
  for (table::TableWrite& each : writes) each = {cluster.orders, {table::WriteItem::Kind::kPut, cluster.NextItem()}};
  return cluster.On(cluster.tables().Transact(std::move(writes), "", cluster.tables().NewDeadline())).has_value();
}

TEST(ChangeConsumers, ATransactionIsNotRefusedForItsOwnWrites) {
  EXPECT_TRUE(CommitsATransactionOfMoreThanItsWriteBudget(kNoBug));
  EXPECT_FALSE(CommitsATransactionOfMoreThanItsWriteBudget("transaction-uses-up-its-write-budget"));
}

}  // namespace
}  // namespace dynamo::sim

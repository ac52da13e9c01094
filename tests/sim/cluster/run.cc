#include "tests/sim/cluster/run.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "node/core/values/key_text.h"
#include "node/service/shard/shard.h"
#include "tests/oracle/sessions.h"
#include "tests/sim/cluster/availability.h"
#include "tests/sim/cluster/backup_jobs.h"
#include "tests/sim/cluster/consistent_workload.h"
#include "tests/sim/cluster/convergence.h"
#include "tests/sim/cluster/data_workload.h"
#include "tests/sim/cluster/elements.h"
#include "tests/sim/cluster/invariants.h"
#include "tests/sim/cluster/last_set.h"
#include "tests/sim/cluster/listing_workload.h"
#include "tests/sim/cluster/redis_transactions.h"
#include "tests/sim/cluster/redis_workload.h"
#include "tests/sim/cluster/ring_watch.h"
#include "tests/sim/cluster/site_run.h"
#include "tests/sim/cluster/storm.h"
#include "tests/sim/cluster/table_workload.h"
#include "tests/sim/cluster/trees.h"

namespace dynamo::sim {
namespace {

constexpr Duration kLookAtRing = std::chrono::milliseconds(100);
// Extra time for runs with too few operations.
constexpr Duration kExtraChaosMax = std::chrono::minutes(10);
// Names are collected again half a minute after a failure.
constexpr Duration kNamesCollectedMax = std::chrono::minutes(2);
// Enough for several searches, and for rounds that were interrupted.
constexpr Duration kReapedMax = std::chrono::minutes(2);

// Read and write quorums of owners overlap.
bool PromisesSessions(const Plan& plan) {
  return plan.workload.pr.value_or(0) + plan.workload.pw.value_or(0) > plan.cluster.n_val;
}

bool AreNamesCollected(SimCluster& cluster) {
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (cluster.IsOut(i) || !cluster.node(i).running()) continue;
    NodeService& service = cluster.node(i).service();
    for (ShardIndex shard = 0; shard < service.shard(0).context().env.link->count(); ++shard) {
      if (service.shard(shard).key_index().incomplete() > 0) return false;
    }
  }
  return true;
}

// A run in progress.
class Run {
 public:
  Run(uint64_t seed, const RunOptions& options)
      : options_(options), world_(seed), plan_(DrawPlan(world_.MakeRng("plan"), options.reduction.ring_always)) {
    if (!options.reduction.usual_sizes) DrawSizes(world_.MakeRng("sizes"), &plan_);
    if (!options.reduction.no_rare_faults) DrawRareFaults(world_.MakeRng("rare"), &plan_);
    if (!options.reduction.no_data) DrawData(world_.MakeRng("data"), options.reduction.data_always, &plan_);
    if (!options.reduction.no_crowd) DrawCrowd(world_.MakeRng("crowd"), &plan_);
    if (!options.reduction.no_redis) DrawRedis(world_.MakeRng("redis"), options.reduction.redis_always, &plan_);
    if (!options.reduction.no_listings) {
      DrawListings(world_.MakeRng("listings"), options.reduction.listings_always, &plan_);
    }
    DrawSwitches(world_.MakeRng("allow_mult"), &plan_);
    if (!options.reduction.no_backups) {
      DrawBackups(world_.MakeRng("backups"), options.reduction.backups_always, &plan_);
    }
    if (!options.reduction.no_consistent) {
      const Reduction& asked = options.reduction;
      DrawConsistent(world_.MakeRng("consistent"), asked.consistent_always || asked.tables || asked.redis_transactions,
                     &plan_);
      plan_.consistent.redis = asked.redis_transactions;
      plan_.consistent.tables = options.reduction.tables;
      if (asked.splits) LetStreamsSplit(&plan_);
      // As for other large values. Indexes, streams and feeds have further copies of the largest items.
      if (plan_.consistent.tables) plan_.cluster.service.transfer_bytes_per_second *= 50;
    }
    if (!options.reduction.no_log) DrawLog(world_.MakeRng("log"), options.reduction.log_always, &plan_);
    plan_.consistent.cuts = plan_.consistent.tables && (plan_.log.kept || plan_.backups.made);
    options_.reduction.ApplyTo(&plan_);
    plan_.AddSpares();
    result_.seed = seed;
    result_.plan = plan_;
    say_ = Instrument(options_, &world_, &plan_.cluster);
  }

  RunResult Go() {
    SimCluster cluster(&world_, plan_.cluster);
    if (const Status created = cluster.Create(); !created) {
      Report({"P15", "", "the cluster is not created: " + created.error().message});
      return Finish(cluster);
    }
    Status created = Workload::CreateTypes(&cluster, plan_.workload);
    if (created) created = DataWorkload::CreateTypes(&cluster, plan_);
    if (created) created = RedisWorkload::CreateBucketType(&cluster, plan_);
    ConsistentWorkload consistent(&cluster, plan_.consistent, say_);
    if (created) created = consistent.Create();
    TableWorkload tables(&cluster, plan_.consistent);
    if (created) created = tables.Create();
    RedisTransactions transactions(&cluster, plan_.consistent);
    if (created) created = transactions.Create();
    if (!created) {
      Report({"P15", "", "a bucket type is not created: " + created.error().message});
      return Finish(cluster);
    }
    Workload workload(&cluster, plan_.workload, say_);
    DataWorkload data(&cluster, plan_, say_);
    RedisWorkload commands(&cluster, plan_, say_, [this](oracle::Violation found) { Report(std::move(found)); });
    commands.Prepare();
    ListingWorkload listings(&cluster, plan_, say_, [this](oracle::Violation found) { Report(std::move(found)); });
    if (const Status stored = listings.Create(); !stored) {
      Report({"P15", "", "names to list are not stored: " + stored.error().message});
      return Finish(cluster);
    }
    Chaos chaos(&cluster, plan_.chaos, say_, [this](oracle::Violation found) { Report(found); });
    Invariants invariants(&cluster, &workload, plan_.workload, [this](oracle::Violation found) { Report(found); });
    BackupJobs backups(&cluster, plan_, &workload, &data, &consistent, say_,
                       [this](oracle::Violation found) { Report(found); });
    TableCuts cuts(&cluster, plan_, &tables.bank(), say_);
    Clients clients(&cluster, plan_.workload.only_operations);
    const TimePoint start = world_.now();
    workload.Start(&clients);
    data.Start(&clients);
    commands.Start(&clients);
    listings.Start(&clients);
    consistent.Start(&clients);
    tables.Start(&clients);
    transactions.Start(&clients);
    backups.Start();
    cuts.Start();
    chaos.Start();
    if (plan_.chaos.ChangesRing()) LookAtRing(&invariants);
    auto worked_enough = [&] { return workload.counts().total() >= plan_.workload.operations_min; };
    if (!RunTo(start + plan_.chaos.duration, [] { return false; })) RunTo(world_.now() + kExtraChaosMax, worked_enough);
    result_.chaos = world_.now() - start;
    if (!broken()) {
      healed_ = world_.now();
      chaos.Heal();
      clients.Stop();
      backups.Stop();
      cuts.Stop();
      Settle(cluster, clients, chaos, backups, &invariants);
    }
    if (!broken()) JudgeConsistent(cluster, consistent);
    if (!broken() && plan_.consistent.redis) JudgeConsistent(cluster, transactions);
    if (!broken()) JudgeCuts(cuts, backups);
    if (!broken() && plan_.consistent.tables) JudgeConsistent(cluster, tables);
    if (!broken()) Judge(cluster, workload, data, commands, listings, backups, invariants);
    result_.operations = workload.counts();
    result_.operations.Add(data.counts());
    result_.operations.Add(commands.counts());
    result_.operations.Add(listings.counts());
    result_.operations.Add(consistent.counts());
    result_.operations.Add(tables.counts());
    result_.operations.Add(transactions.counts());
    result_.cuts = cuts.counts();
    result_.faults = chaos.counts();
    result_.begun = clients.begun();
    result_.struck = chaos.struck();
    return Finish(cluster);
  }

 private:
  void Report(oracle::Violation violation) {
    if (say_) say_(fmt::format("VIOLATION {} {}: {}", violation.property, violation.key, violation.what));
    result_.violations.push_back(std::move(violation));
  }
  bool broken() const { return !result_.violations.empty(); }

  // Runs the world until `done`, a violation, or `limit`. Returns whether it ended before `limit`.
  template <class Done>
  bool RunTo(TimePoint limit, Done done) {
    return world_.RunUntil([&] { return broken() || done(); }, limit);
  }
  // The same for expensive conditions, checked once a second.
  template <class Done>
  bool PollTo(TimePoint limit, Done done) {
    bool now = done();
    while (!now && !broken() && world_.now() < limit) {
      RunTo(std::min(limit, world_.now() + std::chrono::seconds(1)), [] { return false; });
      now = done();
    }
    return now && !broken();
  }

  void LookAtRing(Invariants* invariants) {
    world_.At(kNobody, world_.now() + kLookAtRing, [this, invariants] {
      invariants->LookAtRing();
      LookAtRing(invariants);
    });
  }

  // Waits until all changes of the members are over, and no node has unowned objects.
  void SettleRing(SimCluster& cluster, const Chaos& chaos, TimePoint limit) {
    if (!plan_.chaos.ChangesRing()) return;
    std::string why;
    const auto rests = [&] {
      why = chaos.changes_ended() ? WhyRingMoves(cluster) : "administrators wait for an answer";
      if (why.empty() && !Unowned(cluster).empty()) why = Unowned(cluster).front();
      return why.empty();
    };
    if (!PollTo(limit, rests) && !broken()) {
      Report({"P9", "", fmt::format("{} s after heal the ring moves: {}", Seconds(kHealMax), why)});
    }
    result_.ring_rested = world_.now() - healed_;
  }

  // Waits until everything that was interrupted has ended.
  void Settle(SimCluster& cluster, const Clients& clients, const Chaos& chaos, const BackupJobs& backups,
              Invariants* invariants) {
    const TimePoint limit = world_.now() + kHealMax;
    if (!RunTo(limit, [&] { return clients.idle(); })) Report({"P15", "", "a client call never ended"});
    if (!RunTo(limit, [&] { return backups.idle(); })) Report({"P15", "", "a backup never ended"});
    SettleRing(cluster, chaos, limit);
    if (PollTo(limit, [&] { return cluster.IsWhole() && cluster.HintsAtRest() == 0 && !invariants->DiskWithHint(); })) {
      for (const std::string& unowned : Unowned(cluster)) Report({"P10", "", unowned});
      return;
    }
    if (broken()) return;
    for (size_t i = 0; i < cluster.size(); ++i) {
      SimNode& node = cluster.node(i);
      if (!node.started()) {
        Report({"P15", "", fmt::format("node {} does not start", i)});
      } else if (!node.start_outcome()) {
        Report({"P15", "", fmt::format("node {} failed to start: {}", i, node.start_outcome().error().message)});
      }
    }
    const std::optional<size_t> hinted = invariants->DiskWithHint();
    Report({"P11", "",
            fmt::format("{} s after heal: whole {}, hints at rest {}, a hint on the disk of node {}", Seconds(kHealMax),
                        cluster.IsWhole(), cluster.HintsAtRest(), hinted ? fmt::to_string(*hinted) : "none")});
  }

  void Judge(SimCluster& cluster, Workload& workload, DataWorkload& data, RedisWorkload& commands,
             ListingWorkload& listings, BackupJobs& backups, Invariants& invariants) {
    std::vector<ObjectKey> keys = workload.keys();
    for (ObjectKey& key : data.keys()) keys.push_back(std::move(key));
    for (ObjectKey& key : commands.keys()) keys.push_back(std::move(key));
    for (ObjectKey& key : listings.keys()) keys.push_back(std::move(key));
    result_.keys = keys.size();
    for (std::string& failure : world_.Await(cluster.clients(), data.DeleteSome())) Report({"P15", "", failure});
    // With anti-entropy replicas must become equal without reads.
    if (plan_.cluster.service.anti_entropy_interval > Duration(0)) {
      AwaitEqualReplicas(cluster, keys);
      AwaitElements(cluster);
    }
    if (broken()) return;
    result_.keys_repaired_by_reads = CompareReplicas(cluster, keys).size();
    for (std::string& failure : world_.Await(cluster.clients(), workload.ReadAll())) Report({"P15", "", failure});
    for (std::string& failure : world_.Await(cluster.clients(), listings.ReadAll())) Report({"P15", "", failure});
    for (const oracle::WriteId id : invariants.LostInCrashes()) workload.Excuse(id);
    for (oracle::Violation& violation : oracle::Check(workload.history())) Report(std::move(violation));
    for (const std::string& conflict : workload.dot_conflicts()) Report({"P8", "", conflict});
    for (const std::string& answer : workload.wrong_answers()) Report({"P14", "", answer});
    JudgeSessions(workload, invariants);
    if (plan_.data.clients > 0) JudgeData(cluster, data);
    for (std::string& failure : world_.Await(cluster.clients(), commands.Check())) Report({"P15", "", failure});
    // The reads have repaired all owners.
    AwaitEqualReplicas(cluster, keys);
    if (broken()) return;
    // A read during a reap round may have restored the object at some owners. They are equal after the next
    // comparison. The removal of a Redis key that has just expired may be on its way.
    const ServiceConfig& service = plan_.cluster.service;
    const bool reaps = service.reap_interval > Duration(0);
    const bool changes = reaps || plan_.redis.clients > 0 || plan_.consistent.clients > 0;
    std::vector<std::string> wrong;
    TimePoint until =
        world_.now() + (changes ? std::chrono::seconds(10) + 2 * service.anti_entropy_interval : Duration(0));
    // Neither hints nor reads repair the owners of a consistent type.
    if (plan_.consistent.clients > 0) until = std::max(until, healed_ + kHealMax);
    PollTo(until, [&] {
      wrong = CompareTrees(cluster);
      return wrong.empty();
    });
    for (const std::string& what : wrong) Report({"P6", "", what});
    CheckDisks(cluster);
    if (broken()) return;
    // The disks do not show that a partition without objects is still to be collected.
    PollTo(healed_ + kNamesCollectedMax, [&] { return AreNamesCollected(cluster); });
    for (std::string& failure : world_.Await(cluster.clients(), listings.ListAll())) Report({"P15", "", failure});
    for (std::string& failure : world_.Await(cluster.clients(), commands.ScanAll())) Report({"P15", "", failure});
    const Duration ahead_max = service.membership.clock_ahead_max;
    for (const std::string& failure : StampWithTheTrueTime(cluster, ahead_max)) Report({"P17", "", failure});
    // A member with a lost disk waits for its replacement, and fallbacks serve for it.
    if (broken() || cluster.DisksHurt() > 0) return;
    if (plan_.backups.made) JudgeBackups(cluster, backups);
    if (broken()) return;
    if (plan_.data.clients > 0) {
      EndWithData(cluster, data, reaps ? &invariants : nullptr);
    } else if (reaps) {
      AwaitReaped(invariants);
    }
    CheckDisks(cluster);
    if (broken()) return;
    for (const std::string& failure : DeleteWithLittleSpace(cluster)) Report({"P15", "", failure});
    for (const std::string& failure : PutWithNNodesLeft(cluster, plan_.workload.w)) Report({"P15", "", failure});
  }

  void CheckDisks(SimCluster& cluster) {
    std::vector<std::string> wrong;
    PollTo(world_.now() + kNamesCollectedMax, [&] {
      wrong = CheckNames(cluster);
      if (wrong.empty()) wrong = CheckElements(cluster);
      return wrong.empty();
    });
    for (const std::string& what : wrong) Report({"P6", "", what});
  }

  void AwaitElements(SimCluster& cluster) {
    std::vector<std::string> wrong;
    PollTo(world_.now() + kNamesCollectedMax, [&] {
      wrong = CheckElements(cluster);
      return wrong.empty();
    });
    for (const std::string& what : wrong) Report({"P6", "", "before any read " + what});
  }

  void JudgeConsistent(SimCluster& cluster, auto& consistent) {
    if (plan_.consistent.clients == 0) return;
    for (oracle::Violation& violation : world_.Await(cluster.clients(), consistent.Check()))
      Report(std::move(violation));
  }

  void JudgeCuts(TableCuts& cuts, const BackupJobs& backups) {
    const TimePoint began = world_.now();
    for (oracle::Violation& violation : cuts.Check(backups.made())) Report(std::move(violation));
    // The later checks count their time from the end of the writes, and the log has gone on writing.
    healed_ += world_.now() - began;
  }

  void JudgeData(SimCluster& cluster, DataWorkload& data) {
    for (std::string& failure : world_.Await(cluster.clients(), data.ReadAll())) Report({"P15", "", failure});
    for (oracle::Violation& violation : data.Check()) Report(std::move(violation));
  }

  void JudgeBackups(SimCluster& cluster, BackupJobs& backups) {
    for (const std::string& failure : world_.Await(cluster.clients(), backups.RunBesideAHungNode())) {
      Report({"P15", "", failure});
    }
    if (broken()) return;
    if (!PollTo(world_.now() + kHealMax, [&] { return cluster.IsWhole() && cluster.HintsAtRest() == 0; })) {
      Report({"P15", "", "the cluster does not recover from a node that hung"});
    }
    if (broken()) return;
    for (const std::string& failure : world_.Await(cluster.clients(), backups.RestoreWhileClientsWrite())) {
      Report({"P1", "", failure});
    }
  }

  // `invariants`: nullptr if the cluster does not reap.
  void EndWithData(SimCluster& cluster, DataWorkload& data, Invariants* invariants) {
    LastSet set(&cluster);
    for (const std::string& failure : set.DeleteCounterBeside()) Report({"P15", "", failure});
    DeleteData(cluster, data);
    if (invariants != nullptr) {
      AwaitReaped(*invariants);
      for (const std::string& wrong : set.CheckActors()) Report({"P16", "", wrong});
    }
    if (broken() || plan_.cluster.service.anti_entropy_interval == Duration(0) || plan_.cluster.n_val == 1) return;
    set.LoseElements();
    if (!PollTo(world_.now() + kHealMax, [&] { return cluster.IsWhole(); }))
      Report({"P15", "", "a node does not start"});
    AwaitElements(cluster);
  }

  // Deletes need only the space of tombstones.
  void DeleteData(SimCluster& cluster, DataWorkload& data) {
    constexpr uint64_t kEnough = 1u << 20;
    for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).disk().SetLittleSpace(kEnough);
    for (std::string& failure : world_.Await(cluster.clients(), data.DeleteAll())) Report({"P15", "", failure});
    for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).disk().SetLittleSpace(std::nullopt);
  }

  void AwaitEqualReplicas(SimCluster& cluster, const std::vector<ObjectKey>& keys) {
    std::vector<oracle::Violation> differences;
    PollTo(std::max(world_.now(), healed_ + kHealMax), [&] {
      differences = CompareReplicas(cluster, keys);
      return differences.empty();
    });
    for (oracle::Violation& difference : differences) Report(std::move(difference));
    // Later checks take time as well.
    if (result_.converged == Duration(0)) result_.converged = world_.now() - healed_;
  }

  void AwaitReaped(Invariants& invariants) {
    const bool full_hints = plan_.cluster.service.hint_bytes_max < ServiceConfig().hint_bytes_max;
    const bool refused = plan_.chaos.Has(FaultKind::kDiskFull) || plan_.chaos.Has(FaultKind::kLittleSpace);
    const bool counted = !full_hints && !refused;
    std::string left;
    PollTo(world_.now() + kReapedMax, [&] {
      left = invariants.LeftByReaping(counted);
      return left.empty();
    });
    if (!left.empty()) Report({"P16", "", left});
  }

  void JudgeSessions(const Workload& workload, const Invariants& invariants) {
    if (!PromisesSessions(plan_) || plan_.chaos.ChangesRing()) return;
    if (invariants.disks_destroyed() > 0 || invariants.forgot()) return;
    for (oracle::Violation& violation : oracle::CheckSessions(workload.history())) Report(std::move(violation));
    for (int i = 0; i < std::min(plan_.workload.loop_keys, plan_.workload.keys); ++i) {
      const std::string key = ToString(workload.keys()[static_cast<size_t>(i)]);
      const auto clients = static_cast<size_t>(plan_.workload.clients);
      for (oracle::Violation& found : oracle::CheckLoops(workload.history(), key, clients)) Report(std::move(found));
    }
  }

  static int64_t Seconds(Duration duration) {
    return std::chrono::duration_cast<std::chrono::seconds>(duration).count();
  }

  RunResult Finish(SimCluster& cluster) {
    CountEvents(cluster, &result_);
    return std::move(result_);
  }

  RunOptions options_;
  SimWorld world_;
  Plan plan_;
  std::function<void(const std::string&)> say_;
  TimePoint healed_{};
  RunResult result_;
};

}  // namespace

std::string WhyNotCounted(const RunResult& result) {
  if (result.kind != RunKind::kCluster) {
    const uint64_t calls = result.operations.successful();
    return calls < 10 ? fmt::format("{} successful calls", calls) : "";
  }
  const size_t nodes = result.plan.cluster.nodes;
  if (nodes < 3 || nodes > 9) return fmt::format("{} nodes", nodes);
  const double seconds = static_cast<double>(result.chaos.count()) / 1e6;
  if (seconds < 120) return fmt::format("{:.1f} s of chaos", seconds);
  const uint64_t operations = result.operations.total();
  if (operations < 200) return fmt::format("{} operations", operations);
  if (static_cast<double>(operations) < 10 * seconds) {
    return fmt::format("{:.1f} operations a second", static_cast<double>(operations) / seconds);
  }
  const auto kinds = std::ranges::count_if(result.faults.fired, [](uint64_t times) { return times > 0; });
  if (kinds < 5) return fmt::format("{} kinds of faults", kinds);
  return {};
}

std::function<void(const std::string&)> Instrument(const RunOptions& options, const SimWorld* world,
                                                   SimClusterConfig* cluster) {
  cluster->bug = options.plant.in_port;
  cluster->planted = options.plant.in_service;
  if (!options.say) return nullptr;
  auto say = [say_line = options.say, world](const std::string& line) {
    say_line(fmt::format("{:12.6f} {}", static_cast<double>(world->now().time_since_epoch().count()) / 1e6, line));
  };
  cluster->log = [say](size_t node, LogLevel, std::string_view line) {
    say(fmt::format("    node {}: {}", node, line));
  };
  return say;
}

void CountEvents(SimCluster& cluster, RunResult* result) {
  result->network = cluster.network().counts();
  result->trace_hash = cluster.world().trace_hash();
  result->events = cluster.world().events();
  result->simulated = cluster.world().now() - TimePoint{};
}

RunResult RunSeed(uint64_t seed, const RunOptions& options) {
  if (options.reduction.sites) return options.reduction.tables ? RunReplicas(seed, options) : RunSites(seed, options);
  return options.reduction.storm ? RunStorm(seed, options) : Run(seed, options).Go();
}

}  // namespace dynamo::sim

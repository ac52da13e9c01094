#include "node/api/admin/admin_api.h"

#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>
#include <chrono>
#include <string>
#include <utility>

#include "common/admin/json.h"
#include "node/api/admin/admin_backups.h"
#include "node/core/redis/key_name.h"
#include "node/env/handler/recovery_handler.h"
#include "tests/unit/api/fake_backups.h"
#include "tests/unit/api/fake_handler.h"
#include "tests/unit/api/socket_fixture.h"

namespace dynamo {
namespace {

namespace http = boost::beast::http;
using http::verb;

class FakeAdmin : public AdminHandler {
 public:
  NodeIdentity Identity() const override { return {NodeId{1}, cluster, 4, ready ? "normal" : "empty", !ready}; }
  bool Ready() const override { return ready; }
  std::shared_ptr<const Topology> CurrentTopology() const override { return topology; }
  std::vector<NodeInfo> Members() const override {
    NodeInfo self;
    self.id = NodeId{1};
    self.name = name;
    self.peer_address = "127.0.0.1:8099";
    return {self};
  }
  std::vector<HintCount> Hints() const override { return {{NodeId{2}, 3, 300}}; }
  Async<Result<KeyLocation>> Locate(ObjectKey key) override {
    located.push_back(std::move(key));
    KeyLocation location;
    location.position = {1, 2};
    location.walk = {{5, NodeId{2}, "z2", WalkStep::Role::kSkippedSameZone}};
    location.holders = {{NodeId{2}, true, true, {3, 4}, 2, false}};
    co_return location;
  }
  Async<Result<std::shared_ptr<const Topology>>> Create(CreateCluster request) override {
    created.push_back(std::move(request));
    if (refuse) co_return Fail(Errc::kAlreadyExists, "node at 127.0.0.2:8099 is not empty");
    co_return topology;
  }
  Result<RepairProgress> StartRepair(std::string operation_id, std::optional<PartitionId> partition) override {
    if (refuse) return Fail(Errc::kInvalidArgument, "this node does not own partition 5: ask one of b");
    if (repairs.empty() || repairs.back().operation_id != operation_id) {
      repaired.push_back(partition);
      repairs.emplace_back().operation_id = std::move(operation_id);
      repairs.back().exchanges = 6;
    }
    return repairs.back();
  }
  std::optional<RepairProgress> Repair(const std::string& operation_id) const override {
    for (const RepairProgress& repair : repairs) {
      if (repair.operation_id == operation_id) return repair;
    }
    return std::nullopt;
  }
  std::vector<RepairProgress> Repairs() const override { return repairs; }
  Async<Status> AcceptVolumeOf(NodeId) override { co_return Status{}; }
  Async<Result<std::vector<TreeRoot>>> TreeRoots(PartitionId partition) override {
    if (partition > 7) co_return Fail(Errc::kInvalidArgument, "no partition 8");
    co_return std::vector<TreeRoot>{{3, {1, 2}}};
  }
  Async<std::vector<MemberReport>> Reports() override { co_return std::vector<MemberReport>{}; }
  void SetAdminApi(std::function<Async<AdminReply>(AdminCall)> answer) override { api = std::move(answer); }
  // Node 1 is this one, and node 2 is down.
  Async<std::vector<Result<AdminReply>>> CallMembers(std::vector<NodeId> members, AdminCall call) override {
    std::vector<Result<AdminReply>> replies;
    for (const NodeId member : members) {
      if (member == NodeId{1}) {
        replies.emplace_back(co_await api(call));
      } else {
        replies.emplace_back(Fail(Errc::kUnavailable, "no connection"));
      }
    }
    co_return replies;
  }
  Async<Result<uint64_t>> Change(TopologyChange change) override {
    changed.push_back(std::move(change));
    if (refuse) co_return Fail(Errc::kConflict, "the topology is at epoch 9, not 8");
    co_return uint64_t{10};
  }

  std::function<Async<AdminReply>(AdminCall)> api;
  std::vector<RepairProgress> repairs;
  std::vector<std::optional<PartitionId>> repaired;
  bool ready = false, refuse = false;
  std::string name = "a";
  ClusterId cluster;
  std::shared_ptr<const Topology> topology;
  std::vector<ObjectKey> located;
  std::vector<CreateCluster> created;
  std::vector<TopologyChange> changed;
};

class FakeLogOfTables : public RecoveryHandler {
 public:
  Async<Result<LogStatus>> ReadLog() override {
    if (is_down) co_return Fail(Errc::kUnavailable, "the catalog does not answer");
    co_return log;
  }
  LogStatus LastSeenLog() const override { return log; }
  Async<Result<LogStatus>> SetLog(LogSettings settings) override {
    if (is_down) co_return Fail(Errc::kUnavailable, "the catalog does not answer");
    if (settings.url == "file:///other" && !settings.take_over) co_return Fail(Errc::kWrongCluster, "of another");
    log.url = settings.url;
    log.days = settings.days;
    co_return log;
  }
  Async<Result<Pin>> CreatePin(std::string, table::TablePtr, table::TableSize) override {
    co_return Fail(Errc::kUnsupported, "");
  }
  Async<Result<Pin>> LoadPin(std::string) override { co_return Fail(Errc::kUnsupported, ""); }
  Async<Result<std::vector<Pin>>> ListPins() override { co_return Fail(Errc::kUnsupported, ""); }
  Async<Status> DeletePin(std::string) override { co_return Fail(Errc::kUnsupported, ""); }
  Async<Result<table::Definition>> StartRestore(TableRestore) override { co_return Fail(Errc::kUnsupported, ""); }
  Async<Result<std::string>> DescribeTables() { co_return tables; }

  LogStatus log;
  bool is_down = false;
  std::string tables = R"({"tables":[]})";
};

class AdminApiTest : public testing::Test {
 protected:
  AdminApiTest() {
    admin_.SetAdminApi([this](AdminCall call) { return api_.AnswerMember(std::move(call)); });
  }
  HttpResponse Ask(verb method, const std::string& target, std::string body = {}) {
    HttpRequest request(method, target, 11);
    request.body() = std::move(body);
    return RunNow(api_.Answer(std::move(request)));
  }
  void ClusterExists() {
    auto topology = std::make_shared<Topology>();
    topology->cluster = ClusterId{{0x0123456789abcdef, 0x0fedcba987654321}};
    topology->version = {1, 9};
    topology->partitions = 8;
    topology->members = {{NodeId{1}, "a", "z1", 1, MemberState::kNormal}, {NodeId{2}, "b", "z2", 2}};
    topology->current =
        TokenMap({NodeId{1}, NodeId{2}, NodeId{1}, NodeId{2}, NodeId{1}, NodeId{2}, NodeId{1}, NodeId{2}});
    topology->types["siblings"] = {};
    admin_.topology = topology;
    admin_.cluster = topology->cluster;
    admin_.ready = true;
  }

  FakeAdmin admin_;
  FakeBackups backups_;
  Metrics metrics_;
  StatisticsHistory history_{&metrics_};
  FakeLogOfTables recovery_;
  AdminApi api_{AdminApi::Sources{.handler = &admin_,
                                  .backups = &backups_,
                                  .metrics = &metrics_,
                                  .disk = [] { return admin::Disk{100, 60, 20, 30, false}; },
                                  .history = &history_,
                                  .cores = 2,
                                  .describe_table = [this](const std::string&) { return recovery_.DescribeTables(); },
                                  .recovery = &recovery_}};
};

TEST_F(AdminApiTest, TheLogGetsItsDaysAndStopsOnlyForAnEmptyUrl) {
  const auto days_after = [this](const char* body) {
    return admin::FromJson<admin::BackupLog>(Ask(verb::put, "/backup-log", body).body()).value().days;
  };
  EXPECT_EQ(days_after(R"({"url":"file:///b"})"), 0u) << "the service chooses";
  EXPECT_EQ(days_after(R"({"url":"file:///b","days":90})"), 90u);
  EXPECT_EQ(Ask(verb::put, "/backup-log", R"({"url":"file:///other"})").result_int(), 409u);
  EXPECT_EQ(days_after(R"({"url":"file:///other","takeOver":true,"days":7})"), 7u);
  for (const char* body : {"", "{}", R"({"URL":"file:///b"})", R"({"url":null})"})
    EXPECT_EQ(Ask(verb::put, "/backup-log", body).result_int(), 400u) << body;
  EXPECT_EQ(Ask(verb::delete_, "/backup-log").result_int(), 405u);
  recovery_.is_down = true;
  EXPECT_EQ(Ask(verb::put, "/backup-log", R"({"url":"file:///b"})").result_int(), 503u);
  EXPECT_EQ(recovery_.log.url, "file:///other");
  recovery_.is_down = false;
  EXPECT_EQ(Ask(verb::put, "/backup-log", R"({"url":""})").result_int(), 200u);
  EXPECT_EQ(recovery_.log.url, "");
}

TEST_F(AdminApiTest, ShowsTheLastSeenLogWithoutTheCatalog) {
  recovery_.log = {"s3://b", 7, {{1000, 9000}}, true, std::chrono::seconds(12), std::chrono::seconds(1), 5, "e", "r"};
  const std::string shown = Ask(verb::get, "/backup-log").body();
  EXPECT_EQ(shown, R"({"url":"s3://b","days":7,"window":[{"earliestMs":1,"latestMs":9}],"current":true,)"
                   R"("lagMs":12000,"aheadMs":1000,"backlogBytes":5,"error":"e","restoreError":"r"})"
                   "\n");
  recovery_.is_down = true;
  EXPECT_EQ(Ask(verb::get, "/backup-log").result_int(), 503u);
  EXPECT_EQ(Ask(verb::get, "/backup-log?lastSeen=true").body(), shown);
  EXPECT_FALSE(NeedsNoCredentials(HttpRequest(verb::get, "/backup-log", 11)));
}

TEST_F(AdminApiTest, MissesALogOnlyIfThereAreTables) {
  ClusterExists();
  const auto finds = [this](const char* id) {
    return Ask(verb::get, "/findings?checklist=true").body().find(id) != std::string::npos;
  };
  EXPECT_FALSE(finds("no-log"));
  recovery_.tables = R"({"tables":["orders"]})";
  EXPECT_TRUE(finds("no-log"));
  recovery_.log.url = "s3://b";
  recovery_.log.lag = std::chrono::minutes(6);
  EXPECT_FALSE(finds("no-log"));
  EXPECT_TRUE(finds("log-late"));
}

TEST_F(AdminApiTest, HealthAndReadinessAreIndependent) {
  EXPECT_EQ(Ask(verb::get, "/healthz").result_int(), 200u);
  EXPECT_EQ(Ask(verb::get, "/readyz").result_int(), 503u);
  ClusterExists();
  EXPECT_EQ(Ask(verb::get, "/readyz").result_int(), 200u);
}

TEST_F(AdminApiTest, FindingsHaveTheChecklistOnlyOnRequest) {
  EXPECT_EQ(Ask(verb::get, "/findings").result_int(), 503u);
  ClusterExists();
  const std::string health = Ask(verb::get, "/findings").body();
  EXPECT_NE(health.find("b (z2) is not responding"), std::string::npos) << health;
  EXPECT_EQ(health.find("insecure"), std::string::npos);
  EXPECT_NE(Ask(verb::get, "/findings?checklist=true").body().find("The cluster is insecure"), std::string::npos);
}

TEST_F(AdminApiTest, AStoppingNodeIsHealthyButNotReady) {
  ClusterExists();
  api_.SetStopping();
  EXPECT_EQ(Ask(verb::get, "/healthz").result_int(), 200u);
  EXPECT_EQ(Ask(verb::get, "/readyz").result_int(), 503u);
}

TEST_F(AdminApiTest, DiskReportsBytes) {
  EXPECT_EQ(Ask(verb::get, "/disk").body(),
            R"({"capacityBytes":100,"freeBytes":60,"reserveBytes":20,"dataBytes":30,"readOnly":false})"
            "\n");
}

TEST_F(AdminApiTest, MetricsAreInPrometheusFormat) {
  metrics_.counter("dynamo_gets_total", "Gets answered.", {{"outcome", "ok"}}).Add(2);
  metrics_.counter("dynamo_gets_total", "Gets answered.", {{"outcome", "failed"}}).Add(1);
  metrics_.histogram("dynamo_get_seconds", "Latency of gets.").Record(Duration(1500));
  const HttpResponse response = Ask(verb::get, "/metrics");
  EXPECT_NE(response.body().find("# TYPE dynamo_gets_total counter"), std::string::npos) << response.body();
  EXPECT_NE(response.body().find("dynamo_gets_total{outcome=\"ok\"} 2"), std::string::npos);
  EXPECT_NE(response.body().find("dynamo_get_seconds_count 1"), std::string::npos);
  EXPECT_NE(response.body().find("dynamo_get_seconds_bucket{le=\"0.0015"), std::string::npos) << "an edge close by";
  EXPECT_EQ(response.body().find("# TYPE dynamo_gets_total counter"),
            response.body().rfind("# TYPE dynamo_gets_total counter"));
}

TEST_F(AdminApiTest, ReplacesInvalidUtf8InNames) {
  admin_.name = "M\xfcnchen";
  const auto members = admin::FromJson<admin::Members>(Ask(verb::get, "/members").body());
  ASSERT_TRUE(members.has_value()) << members.error().message;
  EXPECT_EQ(members->members.front().name, "M\ufffdnchen");
}

TEST_F(AdminApiTest, IdentityAndTopologySurviveTheRoundTrip) {
  EXPECT_EQ(Ask(verb::get, "/topology").result_int(), 503u);
  ClusterExists();
  const auto identity = admin::FromJson<admin::Identity>(Ask(verb::get, "/identity").body()).value();
  EXPECT_EQ(identity.node_id, "0000000000000001");
  EXPECT_EQ(identity.cluster_id, "01234567-89ab-cdef-0fed-cba987654321");
  EXPECT_EQ(identity.boot_number, 4u);
  EXPECT_FALSE(identity.empty_volume);
  const auto topology = admin::FromJson<admin::Topology>(Ask(verb::get, "/topology").body()).value();
  EXPECT_EQ(topology.epoch, 9u);
  EXPECT_EQ(topology.owners.size(), 8u);
  EXPECT_EQ(topology.members.at(1).tokens, 4u);
  EXPECT_EQ(topology.members.at(1).capacity, 2u);
  EXPECT_EQ(topology.types.at(0).policy, "siblings");
}

TEST_F(AdminApiTest, MembersCombinesTopologyAndGossip) {
  ClusterExists();
  const auto members = admin::FromJson<admin::Members>(Ask(verb::get, "/members").body()).value();
  ASSERT_EQ(members.members.size(), 2u);
  EXPECT_EQ(members.members[0].liveness, "alive");
  EXPECT_EQ(members.members[0].peer_address, "127.0.0.1:8099");
  EXPECT_EQ(members.members[0].state, "normal");
  EXPECT_EQ(members.members[1].liveness, "unknown");
}

TEST_F(AdminApiTest, ReportsHintsAndLocations) {
  ClusterExists();
  const auto hints = admin::FromJson<admin::Hints>(Ask(verb::get, "/hints").body()).value();
  EXPECT_EQ(hints.total, 3u);
  EXPECT_EQ(hints.owners.at(0).bytes, 300u);
  const auto location =
      admin::FromJson<admin::Location>(Ask(verb::get, "/locate?type=siblings&bucket=b%20c&key=k").body()).value();
  EXPECT_EQ(admin_.located.at(0), (ObjectKey{"siblings", "b c", "k"}));
  EXPECT_EQ(location.walk.at(0).role, "skipped: same zone");
  EXPECT_EQ(location.walk.at(0).name, "b");
  EXPECT_EQ(location.holders.at(0).siblings, 2u);
  EXPECT_EQ(Ask(verb::get, "/locate?bucket=b").result_int(), 400u);
}

TEST_F(AdminApiTest, LocatesAndRestoresKeysOfRedisByName) {
  ClusterExists();
  Ask(verb::get, "/locate?type=redis&bucket=3&key=k");
  EXPECT_EQ(admin_.located.at(0), redis::ObjectOf(3, "k"));
  admin::BackupOperation restore;
  restore.url = "file:///b";
  restore.bucket_type = "redis";
  restore.bucket = "3";
  EXPECT_EQ(FromAdmin(restore, "restore").value().bucket, redis::BucketOf(3));
  EXPECT_EQ(FromAdmin(restore, "restore").value().key, "");
  restore.key = "k";
  EXPECT_EQ(FromAdmin(restore, "restore").value().key, redis::ObjectOf(3, "k").key);
  restore.key = "k%F6";
  restore.percent_encoded = true;
  EXPECT_EQ(FromAdmin(restore, "restore").value().key, redis::ObjectOf(3, "k\xf6").key);
}

TEST_F(AdminApiTest, RepeatedCreateRunsOnce) {
  ClusterExists();
  const std::string body =
      R"({"type":"create","partitions":64,"members":[{"peerAddress":"127.0.0.1:8099","zone":"z1","capacity":2}]})";
  const auto operation = admin::FromJson<admin::Operation>(Ask(verb::put, "/operations/op-1", body).body()).value();
  EXPECT_EQ(operation.state, "done");
  EXPECT_EQ(operation.cluster_id, "01234567-89ab-cdef-0fed-cba987654321");
  EXPECT_EQ(Ask(verb::put, "/operations/op-1", body).result_int(), 200u);
  ASSERT_EQ(admin_.created.size(), 1u);
  EXPECT_EQ(admin_.created[0].operation_id, "op-1");
  EXPECT_EQ(admin_.created[0].partitions, 64u);
  EXPECT_EQ(admin_.created[0].members.at(0).capacity, 2u);
  EXPECT_EQ(admin::FromJson<admin::Operation>(Ask(verb::get, "/operations/op-1").body()).value().state, "done");
  EXPECT_EQ(Ask(verb::get, "/operations/none").result_int(), 404u);
}

TEST_F(AdminApiTest, ForgetsTheOldestOperationFirst) {
  for (int id = 999; id >= 899; --id) Ask(verb::put, "/operations/" + std::to_string(id), R"({"type":"rebalance"})");
  EXPECT_EQ(Ask(verb::get, "/operations/999").result_int(), 404u);
  EXPECT_EQ(Ask(verb::get, "/operations/900").result_int(), 200u);
}

TEST_F(AdminApiTest, RejectedCreateReturnsTheReasonAndCanBeRetried) {
  ClusterExists();
  admin_.refuse = true;
  const std::string body = R"({"type":"create","members":[]})";
  const HttpResponse refused = Ask(verb::put, "/operations/op-1", body);
  EXPECT_EQ(refused.result_int(), 409u);
  EXPECT_NE(refused.body().find("127.0.0.2:8099 is not empty"), std::string::npos);
  EXPECT_EQ(admin::FromJson<admin::Operation>(Ask(verb::get, "/operations/op-1").body()).value().state, "failed");
  admin_.refuse = false;
  EXPECT_EQ(Ask(verb::put, "/operations/op-1", body).result_int(), 200u);
}

TEST_F(AdminApiTest, RepairRunsInTheBackgroundAndReportsItsProgress) {
  ClusterExists();
  const auto started =
      admin::FromJson<admin::Repair>(Ask(verb::put, "/operations/r-1", R"({"type":"repair","partition":5})").body())
          .value();
  EXPECT_EQ(started.state, "running");
  EXPECT_EQ(started.exchanges, 6u);
  EXPECT_EQ(Ask(verb::put, "/operations/r-1", R"({"type":"repair","partition":5})").result_int(), 200u);
  ASSERT_EQ(admin_.repaired.size(), 1u);
  EXPECT_EQ(admin_.repaired[0], std::optional<PartitionId>(5));
  admin_.repairs[0].state = RepairProgress::State::kDone;
  admin_.repairs[0].exchanges_done = 5;
  admin_.repairs[0].exchanges_failed = 1;
  admin_.repairs[0].leaves_differing = 2;
  admin_.repairs[0].keys_repaired = 17;
  const auto done = admin::FromJson<admin::Repair>(Ask(verb::get, "/operations/r-1").body()).value();
  EXPECT_EQ(done.state, "done");
  EXPECT_EQ(done.type, "repair");
  EXPECT_EQ(done.exchanges_done, 5u);
  EXPECT_EQ(done.exchanges_failed, 1u);
  EXPECT_EQ(done.leaves_differing, 2u);
  EXPECT_EQ(done.keys_repaired, 17u);
}

TEST_F(AdminApiTest, RepairWithoutAPartitionCoversAllOwnedPartitions) {
  ClusterExists();
  EXPECT_EQ(Ask(verb::put, "/operations/r-1", R"({"type":"repair"})").result_int(), 200u);
  EXPECT_EQ(admin_.repaired.at(0), std::nullopt);
  admin_.refuse = true;
  const HttpResponse refused = Ask(verb::put, "/operations/r-2", R"({"type":"repair","partition":5})");
  EXPECT_EQ(refused.result_int(), 400u);
  EXPECT_NE(refused.body().find("does not own partition 5"), std::string::npos);
  for (const char* bad : {R"({"type":"repair","partition":-2})", R"({"type":"repair","partition":4096})",
                          R"({"type":"repair","partition":"all"})"}) {
    EXPECT_EQ(Ask(verb::put, "/operations/r-3", bad).result_int(), 400u) << bad;
  }
}

TEST_F(AdminApiTest, BackupsAreOperationsWithProgress) {
  const auto put = [this](const std::string& body) { return Ask(verb::put, "/operations/night", body); };
  const HttpResponse started = put(
      R"({"type": "restore", "url": "file:///b", "backup": "monday", "replace": true, "dryRun": true, "bucketType": "t"})");
  ASSERT_EQ(started.result_int(), 200u) << started.body();
  ASSERT_EQ(backups_.jobs.size(), 1u);
  const BackupJob& job = backups_.jobs[0].job;
  EXPECT_EQ(job.kind, BackupJob::Kind::kRestore);
  EXPECT_EQ(job.url + job.backup + job.type, "file:///bmondayt");
  EXPECT_TRUE(job.replace && job.dry_run && !job.full && !job.share);
  backups_.jobs[0].state = BackupProgress::State::kFailed;
  backups_.jobs[0].error = "the disk is full";
  backups_.jobs[0].gaps = {"partition 3"};
  const auto progress = admin::FromJson<admin::Backup>(Ask(verb::get, "/operations/night").body());
  ASSERT_TRUE(progress.has_value());
  EXPECT_EQ(progress->type + progress->state + progress->error, "restorefailedthe disk is full");
  EXPECT_EQ(progress->gaps, std::vector<std::string>{"partition 3"});
  EXPECT_EQ(put(R"({"type": "backup"})").result_int(), 400u);
  EXPECT_EQ(put(R"({"type": "restore", "url": "file:///b", "key": "k"})").result_int(), 400u);
  EXPECT_EQ(put(R"({"type": "backup", "url": "file:///full"})").result_int(), 503u);
}

TEST_F(AdminApiTest, CancelsTheRunningBackup) {
  const auto cancel = [this] { return Ask(verb::put, "/operations/stop", R"({"type": "cancel-backup"})"); };
  EXPECT_EQ(cancel().result_int(), 404u);
  Ask(verb::put, "/operations/night", R"({"type": "backup", "url": "file:///b"})");
  EXPECT_EQ(admin::FromJson<admin::Backup>(cancel().body())->id, "night");
  EXPECT_TRUE(backups_.jobs[0].cancelled);
}

TEST_F(AdminApiTest, CancelsOnlyTheJobThatIsNamed) {
  const auto cancel = [this](const std::string& id) {
    return Ask(verb::put, "/operations/stop", R"({"type": "cancel-backup", "operationID": )" + id + "}").result_int();
  };
  Ask(verb::put, "/operations/night", R"({"type": "backup", "url": "file:///b"})");
  backups_.jobs[0].state = BackupProgress::State::kDone;
  Ask(verb::put, "/operations/morning", R"({"type": "backup", "url": "file:///b"})");
  EXPECT_EQ(cancel(R"("night")"), 404u);
  EXPECT_EQ(cancel(R"("unknown")"), 404u);
  EXPECT_EQ(cancel("7"), 400u);
  EXPECT_FALSE(backups_.jobs[1].cancelled);
  EXPECT_EQ(cancel(R"("morning")"), 200u);
  EXPECT_TRUE(backups_.jobs[1].cancelled);
}

TEST_F(AdminApiTest, ListsBackups) {
  EXPECT_EQ(Ask(verb::get, "/backups").result_int(), 400u);
  const auto listed = admin::FromJson<admin::Backups>(Ask(verb::get, "/backups?url=s3%3A%2F%2Fa%2Fb").body());
  ASSERT_TRUE(listed.has_value());
  EXPECT_EQ(backups_.listed, std::vector<std::string>{"s3://a/b"});
  ASSERT_EQ(listed->backups.size(), 2u);
  EXPECT_EQ(listed->backups[0].ended_ms, 2000u);
  EXPECT_TRUE(listed->backups[0].complete);
  EXPECT_EQ(listed->backups[1].unreadable, "manifests/tuesday: damaged");
  EXPECT_TRUE(listed->backups[0].latest);
}

TEST_F(AdminApiTest, ReportsTheRootsOfMerkleTrees) {
  ClusterExists();
  const auto roots = admin::FromJson<admin::Roots>(Ask(verb::get, "/roots?partition=5").body()).value();
  EXPECT_EQ(roots.node_id, "0000000000000001");
  EXPECT_EQ(roots.partition, 5u);
  EXPECT_EQ(roots.trees.at(0).n_val, 3u);
  EXPECT_EQ(roots.trees.at(0).root, "00000000000000010000000000000002");
  EXPECT_EQ(roots.trees.at(0).leaves_marked, 0u);
  for (const char* bad : {"/roots", "/roots?partition=", "/roots?partition=x", "/roots?partition=8"}) {
    EXPECT_EQ(Ask(verb::get, bad).result_int(), 400u) << bad;
  }
}

TEST_F(AdminApiTest, CreatesABucketType) {
  ClusterExists();
  const std::string body =
      R"({"type":"create-bucket-type","name":"carts","policy":"lww","durability":"interval","nVal":5,"epoch":9})";
  const auto operation = admin::FromJson<admin::Operation>(Ask(verb::put, "/operations/op-1", body).body()).value();
  EXPECT_EQ(operation.state, "done");
  EXPECT_EQ(operation.epoch, 10u);
  EXPECT_EQ(operation.cluster_id, "01234567-89ab-cdef-0fed-cba987654321");
  ASSERT_EQ(admin_.changed.size(), 1u);
  EXPECT_EQ(admin_.changed[0].operation_id, "op-1");
  EXPECT_EQ(admin_.changed[0].epoch, 9u);
  const auto& wanted = std::get<CreateBucketType>(admin_.changed[0].what);
  EXPECT_EQ(wanted.name, "carts");
  EXPECT_EQ(wanted.type, (BucketType{ConflictPolicy::kLastWriterWins, 5, BucketType::Durability::kInterval}));
  EXPECT_EQ(admin::FromJson<admin::Operation>(Ask(verb::get, "/operations/op-1").body()).value().epoch, 10u);
}

TEST_F(AdminApiTest, ABucketTypeCanHoldCountersOrSets) {
  ClusterExists();
  const std::string body = R"({"type":"create-bucket-type","name":"likes","datatype":"counter"})";
  EXPECT_EQ(Ask(verb::put, "/operations/op-1", body).result_int(), 200u);
  EXPECT_EQ(std::get<CreateBucketType>(admin_.changed.at(0).what).type, BucketType{.datatype = CrdtType::kCounter});
  auto topology = std::make_shared<Topology>(*admin_.topology);
  topology->types["likes"].datatype = CrdtType::kCounter;
  admin_.topology = topology;
  const auto shown = admin::FromJson<admin::Topology>(Ask(verb::get, "/topology").body()).value();
  EXPECT_EQ(shown.types.at(0).datatype, "counter");
  EXPECT_EQ(shown.types.at(1).datatype, std::nullopt);
  EXPECT_EQ(ToJson(shown).at("types").at(1).as_object().count("datatype"), 0u);
}

TEST_F(AdminApiTest, ChangesTheNOfABucketType) {
  ClusterExists();
  const std::string body = R"({"type":"change-bucket-type","name":"siblings","nVal":5,"epoch":9})";
  const auto operation = admin::FromJson<admin::Operation>(Ask(verb::put, "/operations/op-1", body).body()).value();
  EXPECT_EQ(operation.epoch, 10u);
  ASSERT_EQ(admin_.changed.size(), 1u);
  EXPECT_EQ(admin_.changed[0].epoch, 9u);
  const auto& wanted = std::get<ChangeBucketType>(admin_.changed[0].what);
  EXPECT_EQ(wanted.name, "siblings");
  EXPECT_EQ(wanted.n_val, 5u);
  const std::string policy = R"({"type":"change-bucket-type","name":"siblings","nVal":5,"policy":"lww"})";
  EXPECT_EQ(Ask(verb::put, "/operations/op-2", policy).result_int(), 501u);
  EXPECT_EQ(admin_.changed.size(), 1u);
}

TEST_F(AdminApiTest, AConflictReturnsTheCurrentEpoch) {
  ClusterExists();
  admin_.refuse = true;
  const HttpResponse refused = Ask(verb::put, "/operations/op-1", R"({"type":"create-bucket-type","name":"carts"})");
  EXPECT_EQ(refused.result_int(), 409u);
  EXPECT_NE(refused.body().find("at epoch 9, not 8"), std::string::npos);
  EXPECT_FALSE(admin_.changed.at(0).epoch.has_value());
  admin_.refuse = false;
  EXPECT_EQ(Ask(verb::put, "/operations/op-1", R"({"type":"create-bucket-type","name":"carts"})").result_int(), 200u);
}

TEST_F(AdminApiTest, RejectsMalformedOperations) {
  for (const char* bad : {"", "[]", R"({"type":"destroy"})", R"({"type":"create","partitions":"many"})",
                          R"({"type":"create","partitions":-1})", R"({"type":"create","members":{}})",
                          R"({"type":"create","clusterID":"x"})", R"({"type":7})",
                          R"({"type":"create-bucket-type","name":"t","policy":"first"})",
                          R"({"type":"create-bucket-type","name":"t","durability":"never"})",
                          R"({"type":"create-bucket-type","name":"t","datatype":"map"})",
                          R"({"type":"create-bucket-type","name":"t","datatype":null})",
                          R"({"type":"create-bucket-type","name":"t","nVal":-1})"}) {
    EXPECT_EQ(Ask(verb::put, "/operations/x", bad).result_int(), 400u) << bad;
  }
  EXPECT_TRUE(admin_.created.empty());
  EXPECT_TRUE(admin_.changed.empty());
  EXPECT_EQ(Ask(verb::put, "/operations/", "{}").result_int(), 400u);
  EXPECT_EQ(Ask(verb::delete_, "/identity").result_int(), 405u);
}

TEST_F(AdminApiTest, FiguresAreThoseOfTheNodeNowAndOfTheLastHour) {
  Histogram& gets = metrics_.histogram("dynamo_coordinator_latency_seconds", "", {{"operation", "get"}});
  history_.Record(1'000'000, 0);
  gets.Record(Duration(100));
  history_.Record(11'000'000, 250'000);
  const auto figures = admin::FromJson<admin::Statistics>(Ask(verb::get, "/figures").body());
  ASSERT_TRUE(figures) << figures.error().message;
  EXPECT_EQ(figures->node_id, ToString(NodeId{1}));
  EXPECT_EQ(figures->cores, 2u);
  EXPECT_EQ(figures->disk.free_bytes, 60u);
  EXPECT_EQ(figures->hints.total, 3u);
  EXPECT_EQ(figures->at_ms, std::vector<uint64_t>{11'000});
  EXPECT_EQ(figures->operations.at(0).requests, std::vector<uint32_t>{1});
  EXPECT_NE(Ask(verb::get, "/figures?since=11000").body().find("\"atMs\":[]"), std::string::npos);
  EXPECT_EQ(Ask(verb::get, "/figures?since=x").result_int(), 400u);
}

TEST_F(AdminApiTest, PassesRequestsOnToAMember) {
  EXPECT_EQ(Ask(verb::get, "/nodes/a/disk").result_int(), 503u) << "there is no cluster";
  ClusterExists();
  EXPECT_EQ(Ask(verb::get, "/nodes/a/disk").body(), Ask(verb::get, "/disk").body());
  EXPECT_EQ(Ask(verb::get, "/nodes/0000000000000001/disk").result_int(), 200u);
  EXPECT_EQ(Ask(verb::put, "/nodes/a/operations/r1", R"({"type":"repair"})").result_int(), 200u);
  EXPECT_EQ(admin_.repaired.size(), 1u);
  EXPECT_EQ(Ask(verb::get, "/nodes/a/healthz")["Content-Type"], "text/plain");
  EXPECT_EQ(Ask(verb::get, "/nodes/a/disk")["Content-Type"], "application/json");
  EXPECT_EQ(Ask(verb::get, "/nodes/a/nowhere").result_int(), 404u);
  EXPECT_EQ(Ask(verb::get, "/nodes/b/disk").result_int(), 503u);
  for (const char* wrong : {"/nodes/c/disk", "/nodes/a", "/nodes/a/nodes/a/disk"}) {
    EXPECT_EQ(Ask(verb::get, wrong).result_int(), 400u) << wrong;
  }
}

TEST_F(AdminApiTest, CollectsTheAnswersOfAllMembers) {
  ClusterExists();
  EXPECT_EQ(Ask(verb::get, "/nodes/*/hints?x=1").body(),
            R"({"members":[{"nodeID":"0000000000000001","name":"a","status":200,)"
            R"("answer":{"total":3,"owners":[{"nodeID":"0000000000000002","hints":3,"bytes":300}]}},)"
            R"({"nodeID":"0000000000000002","name":"b","error":"no connection","code":"unavailable"}]})"
            "\n");
  EXPECT_NE(Ask(verb::get, "/nodes/*/healthz").body().find(R"("answer":"ok\n")"), std::string::npos);
  EXPECT_EQ(Ask(verb::put, "/nodes/*/operations/r1", R"({"type":"repair"})").result_int(), 405u);
  EXPECT_TRUE(admin_.repaired.empty());
}

TEST_F(AdminApiTest, ListsRepairsAndJobsOfBackups) {
  EXPECT_EQ(Ask(verb::get, "/operations").body(), "{\"operations\":[]}\n");
  Ask(verb::put, "/operations/r1", R"({"type":"repair"})");
  Ask(verb::put, "/operations/b1", R"({"type":"backup","url":"file:///b"})");
  const std::string all = Ask(verb::get, "/operations").body();
  EXPECT_NE(all.find(R"("id":"r1","type":"repair")"), std::string::npos) << all;
  EXPECT_NE(all.find(R"("id":"b1","type":"backup")"), std::string::npos) << all;
}

TEST_F(AdminApiTest, TopologyIsSentAgainOnlyAfterAChange) {
  ClusterExists();
  const HttpResponse first = Ask(verb::get, "/topology");
  HttpRequest again(verb::get, "/topology", 11);
  again.set(http::field::if_none_match, first[http::field::etag]);
  const HttpResponse same = RunNow(api_.Answer(again));
  EXPECT_EQ(same.result_int(), 304u);
  EXPECT_TRUE(same.body().empty());
  auto next = std::make_shared<Topology>(*admin_.topology);
  ++next->version.epoch;
  admin_.topology = next;
  EXPECT_EQ(RunNow(api_.Answer(again)).result_int(), 200u);
  --next->version.epoch;
  next->cluster = {};
  EXPECT_EQ(RunNow(api_.Answer(again)).result_int(), 200u) << "another cluster at the same address";
}

class AdminPortTest : public SocketTest {
 protected:
  ~AdminPortTest() override { StopServing(); }

  FakeAdmin admin_;
  Metrics shown_;
  AdminApi admin_api_{AdminApi::Sources{.handler = &admin_, .metrics = &shown_}};
};

TEST_F(AdminPortTest, SpacesOutTheCostlyPagesThatNeedNoCredentials) {
  const uint16_t port = Serve([this](std::shared_ptr<Connection> connection) {
    return ServeHttp(connection, {}, [this, connection](HttpRequest request) {
      return admin_api_.AnswerOn(connection, /*clients=*/nullptr, std::move(request));
    });
  });
  for (const std::string path : {"/metrics", "/console/icon.svg"}) {
    std::string requests;
    for (int i = 0; i < 10; ++i) requests += "GET " + path + " HTTP/1.1\r\nHost: h\r\n\r\n";
    const auto began = std::chrono::steady_clock::now();
    const std::string answers = HttpAnswerTo(port, requests + "GET /healthz HTTP/1.0\r\n\r\n");
    EXPECT_TRUE(answers.ends_with("ok\n")) << answers;
    EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::milliseconds(90)) << path;
  }
}

}  // namespace
}  // namespace dynamo

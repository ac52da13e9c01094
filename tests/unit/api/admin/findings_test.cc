#include "node/api/admin/findings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr uint64_t kGiB = uint64_t{1} << 30;

ExaminedCluster SoundCluster() {
  ExaminedCluster cluster{};
  cluster.topology.partitions = 256;
  cluster.topology.types = {{"tables", "consistent", "sync"}};
  cluster.log = {"s3://b", 35, {{5000, 9000}}, true, 300'000, 60'000, 0, "", ""};
  for (const std::string number : {"1", "2", "3"}) {
    const Checkup checkup{.state = "normal",
                          .setup = {4 * kGiB, 100'000, 1, true, true, true},
                          .cores = 2,
                          .has_users = true,
                          .admins_need_credentials = true,
                          .disk = {100 * kGiB, 60 * kGiB, kGiB, 40 * kGiB},
                          .requests = {{"get", 1000, 10, 300'000}}};
    cluster.members.push_back(
        {{"id" + number, "node" + number, "zone" + number, 1, "normal", "alive", 85, "", "", "", "", ""}, checkup});
  }
  return cluster;
}

std::vector<std::string> IdsOf(const std::vector<admin::Finding>& findings) {
  std::vector<std::string> ids;
  for (const admin::Finding& finding : findings) {
    EXPECT_FALSE(finding.remedy.empty() || finding.page.empty()) << finding.id;
    ids.push_back(finding.id);
  }
  return ids;
}

struct Spoiled {
  std::string id;
  std::function<void(ExaminedCluster&, admin::Member&, Checkup&)> spoil;
};

void ExpectEachIsFoundAlone(const auto& examine, const std::vector<Spoiled>& cases) {
  EXPECT_THAT(IdsOf(examine(SoundCluster())), IsEmpty());
  for (const auto& [id, spoil] : cases) {
    ExaminedCluster cluster = SoundCluster();
    spoil(cluster, cluster.members[1].member, *cluster.members[1].checkup);
    EXPECT_THAT(IdsOf(examine(cluster)), ElementsAre(id));
  }
}

TEST(Findings, NameEachFaultOfHealth) {
  ExpectEachIsFoundAlone(
      FindingsOfHealth,
      {{"member-down", [](auto&, auto& member, auto&) { member.liveness = "dead"; }},
       {"member-lost", [](auto&, auto& member, auto&) { member.state = "lost"; }},
       {"member-replaced", [](auto&, auto& member, auto&) { member.state = "replaced"; }},
       {"member-silent", [](auto& all, auto&, auto&) { all.members[0].checkup = Fail(Errc::kTimeout, "no answer"); }},
       {"member-starting", [](auto&, auto&, auto& node) { node.state = "starting"; }},
       {"storage-failed", [](auto&, auto&, auto& node) { node.state = "storage failed"; }},
       {"rolled-back", [](auto&, auto&, auto& node) { node.state = "rolled back"; }},
       {"wrong-clock", [](auto&, auto&, auto& node) { node.state = "wrong clock"; }},
       {"link-broken", [](auto&, auto&, auto& node) { node.unreached = {"node3"}; }},
       {"disk-full", [](auto&, auto&, auto& node) { node.disk.read_only = true; }},
       {"disk-fills-up", [](auto&, auto&, auto& node) { node.disk.free_bytes = 9 * kGiB; }},
       {"majority-missing", [](auto& all, auto&, auto&) { all.without_majority = {3}; }},
       {"requests-fail", [](auto&, auto&, auto& node) { ++node.requests[0].failed; }},
       {"requests-slow", [](auto&, auto&, auto& node) { node.requests[0].percentile_99_us = 301'000; }},
       {"requests-shed", [](auto&, auto&, auto& node) { node.shed = 1; }},
       {"hints-wait", [](auto&, auto&, auto& node) { node.hints_wait = true; }},
       {"change-waits", [](auto& all, auto&, auto&) { all.change.waits = {{{1}, {"id1"}, {}}}; }},
       {"log-late", [](auto& all, auto&, auto&) { ++all.log.lag_ms; }},
       {"log-late", [](auto& all, auto&, auto&) { all.log = {"s3://b", 35, {}, false, 300'001, 0, 0, "denied", ""}; }},
       {"log-hole", [](auto& all, auto&, auto&) { all.log.current = false, ++all.log.lag_ms; }},
       {"log-had-hole", [](auto& all, auto&, auto&) { all.log.window.push_back({10'000, 11'000}); }},
       {"log-fails", [](auto& all, auto&, auto&) { all.log.error = "denied"; }},
       {"log-ahead", [](auto& all, auto&, auto&) { ++all.log.ahead_ms; }},
       {"restore-fails", [](auto& all, auto&, auto&) { all.log.restore_error = "damaged"; }},
       {"site-stale", [](auto& all, auto&, auto&) { all.sites.stale = true; }},
       {"site-drained", [](auto& all, auto&, auto&) { all.sites.drained = true; }},
       {"site-lags", [](auto& all, auto&, auto&) { all.sites.sites.emplace_back().state = "unreachable"; }}});
}

TEST(Findings, NameEachDepartureFromTheChecklist) {
  ExpectEachIsFoundAlone(
      FindingsOfChecklist,
      {{"few-nodes", [](auto&, auto& member, auto&) { member.state = "leaving"; }},
       {"few-zones", [](auto&, auto& member, auto&) { member.zone = "zone1"; }},
       {"unequal-zones", [](auto&, auto& member, auto&) { member.capacity = 2; }},
       {"few-partitions", [](auto& all, auto&, auto&) { all.topology.partitions = 16; }},
       {"few-copies", [](auto& all, auto&, auto&) { all.topology.types[0].n_val = 1; }},
       {"insecure", [](auto&, auto&, auto& node) { node.setup.peers_need_tls = false; }},
       {"clients-without-tls", [](auto&, auto&, auto& node) { node.setup.clients_need_tls = false; }},
       {"insecure", [](auto&, auto&, auto& node) { node.admins_need_credentials = false; }},
       {"insecure", [](auto&, auto&, auto& node) { node.has_users = false; }},
       {"insecure", [](auto&, auto&, auto& node) { node.setup.is_closing = true; }},
       {"few-zones", [](auto&, auto& member, auto&) { member.zone = "machine:n1"; }},
       {"little-memory", [](auto&, auto&, auto& node) { node.setup.memory_budget_bytes = kGiB - 1; }},
       {"too-many-shards", [](auto&, auto&, auto& node) { node.setup.shards = 3; }},
       {"little-free-space", [](auto&, auto&, auto& node) { node.disk.free_bytes = 39 * kGiB; }},
       {"few-open-files", [](auto&, auto&, auto& node) { node.setup.descriptors_max = 12'000; }},
       {"no-anti-entropy", [](auto&, auto&, auto& node) { node.setup.has_anti_entropy = false; }},
       {"no-log", [](auto& all, auto&, auto&) { all.has_tables_without_log = true; }}});
}

TEST(Findings, NameTheRecentClientsWithoutALogin) {
  ExaminedCluster cluster = SoundCluster();
  cluster.members[0].checkup->setup.is_closing = true;
  cluster.members[0].checkup->clients.anonymous = {{"10.0.0.5", "redis", 0}, {"10.0.0.6", "http", 3'600'000}};
  cluster.members[1].checkup->clients.anonymous = {{"10.0.0.5", "redis", 1000}};
  EXPECT_THAT(FindingsOfChecklist(cluster).at(0).text, ::testing::EndsWith("ten minutes: 10.0.0.5 (redis)"));
}

TEST(Findings, GiveCommandsForThePlaceWhereTheNodeRuns) {
  ExaminedCluster cluster = SoundCluster();
  cluster.members[0].checkup->hints.owners = {{"id2", 7, 700}};
  cluster.members[1].member.liveness = "dead";
  EXPECT_EQ(FindingsOfHealth(cluster).at(0).text, "node2 (zone2) is down; 7 writes are waiting for it");
  EXPECT_THAT(FindingsOfHealth(cluster).at(0).remedy, HasSubstr("journalctl"));
  cluster.pod_namespace = "shop";
  EXPECT_THAT(FindingsOfHealth(cluster).at(0).remedy, HasSubstr("`kubectl describe pod node2 --namespace shop`"));
  cluster.members[1].member.name = "$(reboot)";
  EXPECT_THAT(FindingsOfHealth(cluster).at(0).remedy, HasSubstr("`kubectl describe pod POD --namespace shop`"));
}

TEST(Findings, CountOnlyTheLastFiveMinutesOfRequests) {
  admin::Statistics figures;
  const std::vector<uint32_t> ones(100, 1);
  figures.operations = {{"get", ones, ones, ones, ones}};
  figures.operations[0].percentile_99_us.back() = 0;
  figures.hints_stored.assign(59, 1);
  EXPECT_EQ(Checkup::Of(figures).requests.at(0).failed, 30u);
  EXPECT_EQ(Checkup::Of(figures).requests.at(0).percentile_99_us, 1u);
  EXPECT_FALSE(Checkup::Of(figures).hints_wait);
  figures.hints_stored.push_back(1);
  EXPECT_TRUE(Checkup::Of(figures).hints_wait);
}

}  // namespace
}  // namespace dynamo

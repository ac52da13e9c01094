// Sites of three nodes for scenarios, with calls that run the world until they end.
#pragma once

#include <gtest/gtest.h>

#include "node/core/redis/key_name.h"
#include "node/protocol/compression.h"
#include "tests/sim/cluster/site_group.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {

using namespace std::chrono_literals;

class SharedSites : public SiteGroup {
 public:
  struct Setup {
    int sites = 2;
    size_t nodes = 3;
    Duration compare_interval = 1h;
    bool shares = true;
    uint32_t n_val = 3;
    Headroom headroom_of_b = {};
    uint64_t seed = 1;
    bool pulls = true;
    size_t spares = 0;  // Beyond `nodes`.
  };
  static constexpr Duration kForGood = 100h;

  SharedSites(std::string_view bug, Setup setup) : SiteGroup(setup.seed) {
    SimClusterConfig config;
    config.nodes = setup.nodes + setup.spares;
    config.spares = setup.spares;
    config.partitions = 8;
    config.n_val = setup.n_val;
    config.planted = bug;
    config.service.reap_interval = 1s;
    config.service.reap_age_min = 0s;
    config.service.object_cache_bytes = 0;
    config.service.site_timeout = 3s;
    config.runs_other_releases = false;
    config.service.catches_up = setup.pulls;
    if (!setup.pulls) config.service.anti_entropy_interval = Duration(0);
    config.service.site_compare_interval = setup.compare_interval;
    for (int i = 0; i < setup.sites; ++i) {
      config.service.headroom = i == 1 ? setup.headroom_of_b : Headroom();
      EXPECT_TRUE(Add(config));
    }
    for (const char* type : kTypes) Share(type, setup.shares ? names() : SiteNames());
    EXPECT_TRUE(AwaitDecisions());
    CatchUp();
  }

  template <class T>
  T On(Async<T> call) {
    return world.Await(sites.at("a").clients(), std::move(call));
  }
  void CatchUp() {
    EXPECT_EQ(Await([this] { return WhyLagging(names()); }), "");
  }
  Status Change(const std::string& site, decltype(TopologyChange::what) what) {
    Decide(site, std::move(what));
    return AwaitDecisions();
  }

  static ObjectKey Key(int number = 0, const char* type = "siblings") {
    return {type, "bucket", std::to_string(number)};
  }
  bool Put(const std::string& site, const ObjectKey& key = Key(), size_t node = 0) {
    PutRequest request{key, {}, {}, {}, {}};
    request.content.value = "value";
    return On(sites.at(site).Put(node, request, 10s)).has_value();
  }
  Result<bool> Has(const std::string& site, const ObjectKey& key = Key()) {
    return On(sites.at(site).Get(AnyMember(site), {key, {}}, 10s)).map([](const GetReply& got) {
      return !ValuesOf(got.object).empty();
    });
  }
  void Delete(const std::string& site, const ObjectKey& key = Key()) {
    EXPECT_TRUE(On(sites.at(site).Delete(0, {key, {}, {}, {}}, 10s)));
  }
  void Update(const std::string& site, const ObjectKey& key, const CrdtChange& change) {
    Must(On(sites.at(site).Update(0, {key, change, {}, {}}, 10s)));
  }

  // On one Redis key. Returns when all sites have the change.
  std::string Run(const std::string& site, const redis::Command& command) {
    const CommandsReply reply = Must(On(sites.at(site).Execute(0, {redis::ObjectOf(0, "key"), {command}, 2, {}}, 10s)));
    CatchUp();
    return reply.replies.front().text();
  }

  // On all disks of the site, with tombstones.
  size_t Objects(const std::string& site) {
    size_t count = 0;
    for (size_t node = 0; node < sites.at(site).size(); ++node)
      count += sites.at(site).node(node).disk().applied(ColumnFamily::kObjects).size();
    return count;
  }
  void AwaitReaping() {
    EXPECT_TRUE(world.RunUntil([this] { return Objects("a") + Objects("b") == 0; }, world.now() + 5min));
  }

  // Calls `change` on each disk while all nodes of the site are down.
  void RestartWith(const std::string& site, void (SimDisk::*change)()) {
    SimCluster& cluster = sites.at(site);
    for (size_t node = 0; node < cluster.size(); ++node) cluster.node(node).Crash();
    for (size_t node = 0; node < cluster.size(); ++node) {
      (cluster.node(node).disk().*change)();
      cluster.node(node).Start();
    }
  }

  // Writes at a, and returns the batch for b, which arrives `late`. So do all further ones, until `watch` changes.
  peer::Request PutAndCopyBatch(Duration late = 0s) {
    network.watch = [this, late](auto&, auto&, const peer::Request& request) {
      if (request.has_site_put()) last_batch_ = request;
      return request.has_site_put() ? late : 0s;
    };
    EXPECT_TRUE(Put("a"));
    world.RunFor(1s);
    return last_batch_;
  }
  // From a to any node of b.
  void Repeat(const peer::Request& request) { SendAsItIs("a", "b", request); }
  // With the certificate and the cluster of `from`.
  void Send(const std::string& from, const std::string& to, peer::Request request) {
    request.set_from_cluster(ToBytes(sites.at(from).NewestTopology()->cluster.value));
    request.set_to_cluster(sites.at(to).NewestTopology()->cluster.value.low);
    SendAsItIs(from, to, request);
  }
  void SendAsItIs(const std::string& from, const std::string& to, const peer::Request& request) {
    SimSiteTransport(&network, &sites.at(from).client_clock(), kNobody, from)
        .CallAddress(to + ":8100", std::make_shared<const Bytes>(Compressed(request.SerializeAsString())),
                     world.now() + 10s, [](const Result<Bytes>&) {});
  }
  BackupProgress RunJob(const std::string& site, const std::string& id, BackupJob job) {
    BackupHandler& backups = sites.at(site).node(0).service().backups();
    job.url = "s3://backups/a";
    Must(backups.StartJob(id, job));
    EXPECT_EQ(
        Await([&] { return backups.Job(id).value().state == BackupProgress::State::kRunning ? "it runs" : ""; }, 1h),
        "");
    return backups.Job(id).value();
  }

 private:
  peer::Request last_batch_;
};

// Whether a bug shows can depend on the order of events, so further seeds are tried until it does.
inline void SitesHoldOnlyWithout(std::string_view bug, SharedSites::Setup setup, bool (*holds)(SharedSites&)) {
  constexpr uint64_t kSeeds = 5;
  const auto holds_with = [&](std::string_view planted) {
    SharedSites group(planted, setup);
    return holds(group);
  };
  for (const uint64_t end = setup.seed + kSeeds; setup.seed < end; ++setup.seed) {
    EXPECT_TRUE(holds_with(kNoBug)) << "seed " << setup.seed;
    if (!holds_with(bug)) return;
  }
  ADD_FAILURE() << "no seed shows the planted bug " << bug;
}

}  // namespace dynamo::sim

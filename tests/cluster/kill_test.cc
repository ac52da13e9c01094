// Killing nodes under load loses no acknowledged write, and almost no request fails.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <chrono>
#include <iostream>
#include <thread>

#include "tests/cluster/load.h"
#include "tests/cluster/real_cluster.h"
#include "tests/cluster/store_client.h"
#include "tests/lib/test_form.h"

namespace dynamo::cluster {
namespace {

using std::chrono::seconds;

constexpr uint64_t kSeed = 20071014;  // The first day of SOSP 2007.

// Duration of the test, and whether sanitizers slow down the nodes.
struct Extent {
  seconds duration;
  bool at_full_speed;
};
Extent ExtentOfThisRun() {
  switch (FormOfThisRun()) {
    case TestForm::kQuick: return {seconds(15), false};
    case TestForm::kSmoke: return {seconds(60), false};
    case TestForm::kLong: return {seconds(3600), true};
    default: return {seconds(120), true};
  }
}

// Every five seconds, another node is killed and restarted at once.
int KillAndRestart(RealCluster& cluster, std::chrono::steady_clock::time_point until) {
  Rng rng(kSeed);
  size_t last = cluster.size();
  int kills = 0;
  for (auto next = std::chrono::steady_clock::now() + seconds(5); next < until; next += seconds(5)) {
    std::this_thread::sleep_until(next);
    size_t victim = rng.Below(cluster.size());
    if (victim == last) victim = (victim + 1) % cluster.size();
    cluster.node(victim).Kill();
    cluster.node(victim).Start();
    last = victim;
    ++kills;
  }
  return kills;
}

void PrintCounts(const LoadCounts& counts, int kills, size_t keys) {
  const double good = 100.0 * static_cast<double>(counts.puts_ok) / static_cast<double>(counts.puts());
  std::cout << fmt::format(
      "kills {}, keys {}\nreads  ok {}  failed {}\nwrites ok {}  failed {}  unknown {}: {:.3f} % neither failed nor "
      "unknown\nrefused connections, tried elsewhere: {}\n",
      kills, keys, counts.reads_ok, counts.reads_failed, counts.puts_ok, counts.puts_failed, counts.puts_unknown, good,
      counts.refused);
}

TEST(Kill, KillingNodesUnderLoadLosesNoAcknowledgedWrite) {
  const Extent extent = ExtentOfThisRun();
  RealCluster cluster(21, 5);
  cluster.Create();

  const LoadSettings settings{.seed = kSeed};
  Load load(cluster.http(), settings);
  load.Start();
  const int kills = KillAndRestart(cluster, std::chrono::steady_clock::now() + extent.duration);
  const auto last_return = std::chrono::steady_clock::now();
  load.Stop();
  PrintCounts(load.counts(), kills, load.keys());

  const bool drained = Eventually(seconds(60), [&cluster] {
    const auto hints = cluster.HintsAtRest();
    return cluster.IsWhole() && hints && *hints == 0;
  });
  const auto took =
      std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now() - last_return);
  std::cout << fmt::format("hints 0 and all nodes up {:.1f} s after the last return\n",
                           1e-3 * static_cast<double>(took.count()));
  EXPECT_TRUE(drained);

  ExpectNothingLost(load);
  EXPECT_GE(load.counts().puts(), extent.at_full_speed ? 10'000u : 500u);
  // Each kill fails at most the current write of each client, regardless of the speed of the host.
  if (extent.at_full_speed) {
    const auto at_stake = static_cast<uint64_t>(kills) * static_cast<uint64_t>(settings.clients);
    EXPECT_LE(load.counts().puts() - load.counts().puts_ok, at_stake);
  }
}

// Directly after its start, a node knows no other node, and reads and writes would fail.
TEST(Kill, ARestartedNodeFailsNoRequest) {
  RealCluster cluster(34, 5);
  cluster.Create();
  NodeProcess& node = cluster.node(0);
  httplib::Client client("http://" + node.http());
  for (int round = 0; round < 10; ++round) {
    node.Kill();
    node.Start();
    const StoreClient::Ask write = StoreClient::Put(fmt::format("key-{}", round), /*context=*/"", "value");
    httplib::Result answer(nullptr, httplib::Error::Connection);
    ASSERT_TRUE(Eventually(seconds(20), [&] {
      answer = write(client);
      return answer.error() != httplib::Error::Connection;
    }));
    ASSERT_TRUE(answer) << httplib::to_string(answer.error());
    EXPECT_EQ(answer->status, 204) << answer->body;
  }
}

}  // namespace
}  // namespace dynamo::cluster

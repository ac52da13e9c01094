// Background work uses idle capacity and gives way to clients.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/base/check.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

constexpr int kLoad = 600;  // Requests per second.
constexpr size_t kOldMembers = 3;
constexpr Duration kRequestMax = std::chrono::seconds(10);

SimClusterConfig OnLimitedDisks(bool gives_way) {
  SimClusterConfig config;
  config.nodes = kOldMembers + 1;
  config.spares = 1;
  config.disk.bytes_per_second = 12'000'000;
  config.service.transfer_max_concurrent = 8;
  config.service.background_gives_way = gives_way;
  config.service.background_bytes_per_second_min = 0;  // As the manual advises for such disks.
  // Only clients and the disk slow the transfer down.
  config.service.transfer_bytes_per_second = 0;
  config.service.anti_entropy_interval = Duration(0);
  return config;
}

// Three members full of objects, one node that joins, and clients with a steady request rate.
class BusyCluster : public TestCluster {
 public:
  explicit BusyCluster(bool gives_way) : TestCluster(OnLimitedDisks(gives_way), 5), rng_(world().MakeRng("busy")) {
    for (size_t i = 0; i < 900; ++i) {
      Must(Put(i % kOldMembers, {"siblings", "large", std::to_string(i)}, std::string(100'000, 'x')));
    }
    RunFor(std::chrono::seconds(5));
  }

  // Clients now send requests at this rate, whether earlier ones were answered or not.
  void SetLoad(int requests_per_second) {
    ++load_;
    if (requests_per_second > 0) clients().Spawn(AskAgain(this, load_, Duration(1'000'000 / requests_per_second)));
  }
  // The new member gets three quarters of all objects, and the others read them all to compare.
  void BeginJoin() { Must(Change(0, Joining({kOldMembers}))); }
  bool Joined() { return NewestTopology()->pending.empty(); }
  // Returns how long it took.
  Duration AwaitJoined() {
    const TimePoint began = now();
    EXPECT_TRUE(RunUntil([this] { return Joined(); }, std::chrono::minutes(30)));
    return now() - began;
  }

  // The 99th percentile of the latency of requests that were sent in [from, to).
  Duration P99(TimePoint from, TimePoint to) const {
    std::vector<Duration> all;
    for (const Answered& answered : answered_) {
      if (answered.sent >= from && answered.sent < to) all.push_back(answered.latency);
    }
    DYNAMO_CHECK(all.size() >= 100);
    std::ranges::sort(all);
    return all[all.size() - 1 - all.size() / 100];
  }

 private:
  struct Answered {
    TimePoint sent;
    Duration latency;
  };

  static Async<> AskAgain(BusyCluster* self, int load, Duration every) {
    while (load == self->load_) {
      self->clients().Spawn(Ask(self));
      const TimePoint next = self->client_clock().Now() + Duration(self->rng_.Between(0, 2 * every.count()));
      co_await SleepUntil(self->clients(), self->client_clock(), next);
    }
  }
  // Half of the requests read, half write. Objects are small, so that clients wait for other reads.
  static Async<> Ask(BusyCluster* self) {
    const TimePoint sent = self->now();
    const ObjectKey key{"lww", "small", std::to_string(self->rng_.Below(1'000))};
    const size_t at = self->rng_.Below(kOldMembers);
    if (self->rng_.Chance(0.5)) {
      static_cast<void>(co_await self->Get(at, {key, {}}, kRequestMax));
    } else {
      PutRequest put;
      put.key = key;
      put.content.value = "milk";
      static_cast<void>(co_await self->Put(at, std::move(put), kRequestMax));
    }
    self->answered_.push_back({sent, self->now() - sent});
  }

  Rng rng_;
  int load_ = 0;  // Counts changes of the load.
  std::vector<Answered> answered_;
};

// The p99 during a transfer, divided by the p99 before it.
double SlowdownByATransfer(bool gives_way) {
  BusyCluster cluster(gives_way);
  cluster.SetLoad(kLoad);
  const TimePoint began = cluster.now();
  cluster.RunFor(std::chrono::seconds(5));
  const TimePoint joining = cluster.now();
  const Duration quiet = cluster.P99(began, joining);
  cluster.BeginJoin();
  const Duration took = cluster.AwaitJoined();
  const Duration busy = cluster.P99(joining, cluster.now());
  const double ratio = static_cast<double>(busy.count()) / static_cast<double>(quiet.count());
  fmt::print("gives_way={} quiet_p99_us={} p99_us={} ratio={:.2f} took_ms={}\n", gives_way, quiet.count(), busy.count(),
             ratio, took.count() / 1000);
  return ratio;
}

Duration IdleTransfer(bool gives_way) {
  BusyCluster cluster(gives_way);
  cluster.BeginJoin();
  const Duration took = cluster.AwaitJoined();
  fmt::print("gives_way={} idle: took_ms={} bytes={}\n", gives_way, took.count() / 1000,
             cluster.Sample("dynamo_background_bytes_total"));
  return took;
}

TEST(Admission, TransferHardlyAffectsClients) {
  EXPECT_LE(SlowdownByATransfer(true), 1.5);
  // The same disks show what it spares them.
  EXPECT_GE(SlowdownByATransfer(false), 2.5);
}

TEST(Admission, TransferUsesAllIdleCapacity) {
  EXPECT_LE(IdleTransfer(true).count(), IdleTransfer(false).count() * 11 / 10);
}

TEST(Admission, TransferYieldsToClientsWithinASecond) {
  BusyCluster cluster(true);
  const TimePoint began = cluster.now();
  cluster.SetLoad(kLoad);
  cluster.RunFor(std::chrono::seconds(5));
  const Duration quiet = cluster.P99(began, cluster.now());
  cluster.SetLoad(0);
  cluster.RunFor(std::chrono::seconds(2));
  cluster.BeginJoin();
  cluster.RunFor(std::chrono::milliseconds(500));
  const TimePoint came = cluster.now();
  cluster.SetLoad(kLoad);
  cluster.RunFor(std::chrono::seconds(4));
  ASSERT_FALSE(cluster.Joined());
  const Duration first = cluster.P99(came, came + std::chrono::seconds(1));
  const Duration then = cluster.P99(came + std::chrono::seconds(1), cluster.now());
  fmt::print("quiet_p99_us={} first_second_p99_us={} then_p99_us={}\n", quiet.count(), first.count(), then.count());
  EXPECT_LE(then.count(), quiet.count() * 3 / 2);
}

}  // namespace
}  // namespace dynamo::sim

#include "common/kube/leader_elector.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <vector>

#include "common/kube/controller.h"
#include "tests/lib/kube/fake_api_server.h"
#include "tests/lib/kube/manual_clock.h"

namespace dynamo::kube {
namespace {

using ::dynamo::testing::FakeApiServer;
using ::dynamo::testing::FakeReply;
using ::dynamo::testing::FakeRequest;
using ::dynamo::testing::ManualClock;

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kLease[] = "/apis/coordination.k8s.io/v1/namespaces/ns/leases/operator";

class LeaderElectorTest : public ::testing::Test {
 protected:
  LeaderElectorTest() : client_(*RestClient::Make(server_.config(), &clock_, nullptr, {})) {}
  LeaderElector Elector(const std::string& identity) {
    return LeaderElector(client_.get(), Logger(), &metrics_, {"ns", "operator", identity});
  }
  // How long a replica remains the leader after it has written the lease, if it cannot renew it.
  // `tries`: duration of each read of the lease. The first one succeeds; further ones take as long
  // as the last.
  Duration LeadsFor(const std::vector<Duration>& tries) {
    LeaderElector first = Elector("first");
    StopFlag stop(&clock_);
    size_t tried = 0;
    std::optional<TimePoint> written;
    server_.set_intercept([&](const FakeRequest& request) -> std::optional<FakeReply> {
      if (request.is_write()) written = written.value_or(clock_.Now());
      if (request.is_write()) return std::nullopt;
      clock_.Advance(tries[std::min(tried, tries.size() - 1)]);
      if (++tried == 1) return std::nullopt;
      return FakeReply{500, "", {}};
    });
    EXPECT_TRUE(first.Acquire(stop));
    EXPECT_FALSE(first.Hold(stop));
    return clock_.Now() - written.value();
  }

  ManualClock clock_;
  FakeApiServer server_;
  Metrics metrics_;
  std::unique_ptr<RestClient> client_;
};

TEST_F(LeaderElectorTest, ElectsOneOfTwo) {
  LeaderElector first = Elector("first"), second = Elector("second");
  EXPECT_TRUE(first.TryOnce());
  EXPECT_FALSE(second.TryOnce());
  EXPECT_TRUE(first.TryOnce());
  EXPECT_EQ(StringAt(server_.Get(kLease), "spec.holderIdentity"), "first");
}

TEST_F(LeaderElectorTest, LogsWhyItCannotWriteTheLease) {
  std::string logged;
  const Logger log(LogLevel::kWarn, [&logged](LogLevel, std::string_view line) { logged += line; });
  server_.set_intercept([](const FakeRequest& request) {
    return request.is_write() ? std::optional(FakeReply{403, "", {}}) : std::nullopt;
  });
  EXPECT_FALSE(LeaderElector(client_.get(), log, &metrics_, {"ns", "operator", "first"}).TryOnce());
  EXPECT_TRUE(logged.starts_with("lease_write_failed")) << logged;
}

TEST_F(LeaderElectorTest, NextLeadsAfterLeaseExpires) {
  LeaderElector first = Elector("first"), second = Elector("second");
  EXPECT_TRUE(first.TryOnce());
  EXPECT_FALSE(second.TryOnce());
  clock_.Advance(std::chrono::seconds(14));
  EXPECT_TRUE(first.TryOnce());
  EXPECT_FALSE(second.TryOnce());
  clock_.Advance(std::chrono::seconds(14));
  EXPECT_FALSE(second.TryOnce());
  clock_.Advance(std::chrono::seconds(1));
  EXPECT_TRUE(second.TryOnce());
  EXPECT_FALSE(first.TryOnce());
  EXPECT_EQ(IntAt(server_.Get(kLease), "spec.leaseTransitions"), 1);
}

TEST_F(LeaderElectorTest, ReleasedLeaseIsTakenAtOnce) {
  LeaderElector first = Elector("first"), second = Elector("second");
  EXPECT_TRUE(first.TryOnce());
  first.Release();
  EXPECT_TRUE(second.TryOnce());
}

TEST_F(LeaderElectorTest, StepsDownAfterTenSecondsWithoutRenewal) {
  LeaderElector first = Elector("first");
  StopFlag stop(&clock_);
  ASSERT_TRUE(first.Acquire(stop));
  EXPECT_EQ(metrics_.gauge("leader_election_master_status", "", {{"name", "operator"}}).value(), 1);
  server_.set_intercept([](const FakeRequest&) -> std::optional<FakeReply> { return FakeReply{500, "", {}}; });
  const TimePoint before = clock_.Now();
  EXPECT_FALSE(first.Hold(stop));
  EXPECT_GE(clock_.Now() - before, std::chrono::seconds(10));
  EXPECT_LT(clock_.Now() - before, std::chrono::seconds(15));
  EXPECT_EQ(metrics_.gauge("leader_election_master_status", "", {{"name", "operator"}}).value(), 0);
}

TEST_F(LeaderElectorTest, StepsDownInTimeAfterSlowRenewal) {
  EXPECT_LT(LeadsFor({seconds(0), seconds(0), milliseconds(4900)}), seconds(15));
}

TEST_F(LeaderElectorTest, StepsDownInTimeAfterSlowElection) {
  EXPECT_LT(LeadsFor({milliseconds(4900), seconds(0), milliseconds(4900)}), seconds(15));
}

TEST_F(LeaderElectorTest, ManagerStartsControllersOnlyWhileLeading) {
  LeaderElector other = Elector("other"), own = Elector("own");
  ASSERT_TRUE(other.TryOnce());
  Manager manager({}, {}, &own, &clock_, Logger());
  std::atomic<int> patches = 0;
  server_.set_intercept([&](const FakeRequest& request) -> std::optional<FakeReply> {
    if (request.method != "PATCH" || ++patches < 3) return std::nullopt;
    return FakeReply{500, "", {}};
  });
  EXPECT_EQ(manager.Run(), Manager::End::kLeadershipLost);
  EXPECT_EQ(StringAt(server_.Get(kLease), "spec.holderIdentity"), "own");
}

// Runs until it is stopped.
struct LongPass : Reconciler {
  ReconcileResult Reconcile(const std::string&) override {
    begun.set_value();
    may_end.get_future().wait();
    return {};
  }
  std::promise<void> begun, may_end;
};

TEST_F(LeaderElectorTest, ManagerRenewsLeaseUntilLastReconciliationEnds) {
  LeaderElector own = Elector("own");
  ManualClock still(ManualClock::Waits::kBlock);  // An idle worker must not advance the time of the lease.
  WorkQueue queue(&still, nullptr, {});
  LongPass pass;
  Controller controller(&pass, &queue, Logger(), &metrics_, {"long", 1});
  Manager manager({}, {&controller}, &own, &clock_, Logger());
  std::promise<void> renewed;
  std::atomic<int> writes = 0;
  queue.Add("ns/demo");
  auto end = std::async(std::launch::async, [&manager] { return manager.Run(); });
  pass.begun.get_future().wait();
  manager.Stop();
  server_.set_on_write([&](const FakeRequest&) {
    if (++writes == 3) renewed.set_value();
  });
  EXPECT_EQ(renewed.get_future().wait_for(seconds(10)), std::future_status::ready);
  pass.may_end.set_value();
  EXPECT_EQ(end.get(), Manager::End::kStopped);
  EXPECT_EQ(StringAt(server_.Get(kLease), "spec.holderIdentity"), "");
}

}  // namespace
}  // namespace dynamo::kube

// A cluster grows from three to six nodes and shrinks to four under load, with a cancelled leave in between, and
// loses no acknowledged write.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cmath>
#include <iostream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "common/admin/client.h"
#include "tests/cluster/load.h"
#include "tests/cluster/real_cluster.h"

namespace dynamo::cluster {
namespace {

using std::chrono::seconds;

constexpr size_t kNodes = 6, kFirst = 3;
constexpr uint32_t kAllMoved = 1u << 20;

class Grow : public testing::Test {
 protected:
  // The first nodes are members from the start.
  void SetUp() override {
    cluster_.StartAll();
    admin::CreateOperation create;
    create.partitions = 64;
    for (size_t i = 0; i < kFirst; ++i) create.members.push_back({cluster_.node(i).peer(), "", 0});
    ASSERT_TRUE(Eventually(seconds(30), [&] { return Admin(0).Start("create", "create", create).has_value(); }));
    ASSERT_TRUE(Eventually(seconds(30), [&] {
      for (size_t i = 0; i < kFirst; ++i) {
        if (!Admin(i).IsReady().value_or(false)) return false;
      }
      return Admin(0).GetMembers().value_or(admin::Members{}).members.size() == kNodes;
    }));
  }

  admin::Client Admin(size_t node) { return admin::Client(cluster_.node(node).admin(), seconds(20)); }
  std::string IdOf(size_t node) { return Admin(node).GetIdentity().value().node_id; }
  // Repeats the operation while the node does not know yet that the previous change has ended.
  void Start(const std::string& id, const std::string& type, const admin::MemberOperation& operation) {
    Result<admin::Operation> started = Fail(Errc::kUnavailable, "not asked");
    Eventually(seconds(30), [&] { return (started = Admin(0).Start(id, type, operation)).has_value(); });
    if (!started) throw std::runtime_error(fmt::format("{} was refused: {}", id, started.error().message));
  }
  // Waits until the operation is done, or has moved so many partitions.
  void Await(const std::string& id, uint32_t moved = kAllMoved) {
    admin::Operation last;
    EXPECT_TRUE(Eventually(seconds(180), [&] {
      last = Admin(0).GetOperation(id).value_or(admin::Operation{});
      return last.state == "done" || (last.state == "running" && last.moved >= moved);
    })) << last.message;
    std::cout << fmt::format("{}: {}\n", id, last.message);
  }
  void Restart(size_t node, std::vector<std::string> arguments) {
    ASSERT_EQ(cluster_.node(node).Terminate(), 0);
    cluster_.node(node).set_arguments(std::move(arguments));
    cluster_.node(node).Start();
    ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.IsWhole(); }));
  }
  void ExpectBalance(size_t members) {
    const admin::Topology topology = Admin(0).GetTopology().value();
    const double ideal = static_cast<double>(topology.partitions) / static_cast<double>(members);
    for (const admin::Member& member : topology.members) {
      if (member.state == "normal") EXPECT_LT(std::abs(member.tokens - ideal), 1.0 + 1e-9) << member.name;
    }
  }

  RealCluster cluster_{31, kNodes};
};

TEST_F(Grow, GrowingAndShrinkingUnderLoadLosesNoAcknowledgedWrite) {
  // Clients use only the nodes that never leave.
  std::vector<std::string> asked = cluster_.http();
  asked.resize(kFirst);
  Load load(asked, {.clients = 4, .seed = 3, .retries = true});
  load.Start();
  ASSERT_TRUE(load.AwaitWrites(3000));

  admin::MemberOperation grow, leave, shrink;
  for (size_t i = kFirst; i < kNodes; ++i) grow.join.push_back({IdOf(i), "", 0});
  Start("grow", "change", grow);
  Await("grow");
  ExpectBalance(6);

  // One member receives nothing, so that the leave cannot end before it is cancelled. It is not the member with the
  // lowest id, which proposes the moves of the others.
  const size_t paused = IdOf(3) > IdOf(5) ? 3 : 5;
  const std::vector<std::string> usual = cluster_.node(paused).arguments();
  std::vector<std::string> without_transfers = usual;
  without_transfers.insert(without_transfers.end(), {"--transfer-max-concurrent", "0"});
  Restart(paused, without_transfers);
  leave.node_id = IdOf(4);
  Start("leave", "leave", leave);
  Await("leave", /*moved=*/3);
  Start("reverse", "cancel", {});
  Restart(paused, usual);
  Await("reverse");
  ExpectBalance(6);

  shrink.leave = {IdOf(4), IdOf(5)};
  Start("shrink", "change", shrink);
  Await("shrink");
  ExpectBalance(4);

  load.Stop();
  const LoadCounts counts = load.counts();
  EXPECT_EQ(counts.reads_failed + counts.puts_failed + counts.puts_unknown, 0u) << "failed after one retry";
  ExpectNothingLost(load);
}

}  // namespace
}  // namespace dynamo::cluster

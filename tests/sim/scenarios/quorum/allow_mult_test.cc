// Clients write to a bucket whose allow_mult is switched on and off, while the network splits and heals.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "tests/oracle/history.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

using std::chrono::milliseconds;

const ObjectKey kSwitchedKey{"default", "cart", "ann"};

struct ClientWrite {
  std::set<size_t> seen;  // The writes that its client had read.
  TimePoint began;
  TimePoint ended = TimePoint::max();  // Its outcome may be unknown.
  oracle::Outcome outcome = oracle::Outcome::kUnknown;
  bool keeps_siblings = false;  // All nodes had allow_mult from before its read until it ended.
};

class SwitchedBucket {
 public:
  explicit SwitchedBucket(uint64_t seed) : cluster_(Config(), seed), rng_(cluster_.world().MakeRng("switches")) {
    for (int client = 0; client < 4; ++client) {
      ++running_;
      cluster_.clients().Spawn(Run(cluster_.world().MakeRng("client " + std::to_string(client))));
    }
  }

  // Two nodes on each side.
  void Split() {
    cluster_.CutOff({0, 1});
    RunForAWhile();
  }
  void Heal() {
    cluster_.network().HealAll();
    RunForAWhile();
  }

  // While the network is split one side sets the property; the other one learns it later.
  void Switch(bool allow_mult) {
    Split();
    ++era_;
    keeps_siblings_ = false;
    BucketPropertiesChange change;
    change.allow_mult = allow_mult;
    Must(cluster_.Await(ApiOf(rng_.Below(cluster_.size())).SetProperties("default", "cart", change)));
    RunForAWhile();
    Heal();
    while (!AllHave(allow_mult)) cluster_.RunFor(milliseconds(100));
    ++era_;
    keeps_siblings_ = allow_mult;
    siblings_since_ = allow_mult ? cluster_.now() : TimePoint::max();
  }

  // Ends the clients, and waits until all replicas have all writes.
  void Stop() {
    stopping_ = true;
    ASSERT_TRUE(cluster_.RunUntil([this] { return running_ == 0; }));
    ASSERT_TRUE(cluster_.AwaitDelivered());
  }

  std::set<size_t> Read(size_t node) {
    return IdsOf(Must(cluster_.Get(node, kSwitchedKey, WithR(QuorumValue::All()))).object);
  }

  // Acknowledged writes that no other write may have replaced.
  std::set<size_t> Promised() const {
    std::set<size_t> promised;
    for (size_t id = 0; id < writes_.size(); ++id) {
      const ClientWrite& write = writes_[id];
      if (write.outcome != oracle::Outcome::kOk || !write.keeps_siblings) continue;
      const bool replaced = std::ranges::any_of(writes_, [&](const ClientWrite& other) {
        if (&other == &write || other.outcome == oracle::Outcome::kFailed) return false;
        const TimePoint may_replace_until = std::min(other.ended, siblings_since_);
        return other.seen.contains(id) || (!other.keeps_siblings && may_replace_until >= write.began);
      });
      if (!replaced) promised.insert(id);
    }
    return promised;
  }

 private:
  static constexpr Duration kLimit = std::chrono::seconds(5);

  static SimClusterConfig Config() {
    SimClusterConfig config;
    config.nodes = 4;
    config.service.siblings_max = 10'000;
    return config;
  }

  RequestHandler& ApiOf(size_t node) { return cluster_.node(node).service().requests(0); }
  void RunForAWhile() { cluster_.RunFor(milliseconds(rng_.Between(500, 3000))); }

  bool AllHave(bool allow_mult) {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (Must(cluster_.Await(ApiOf(i).GetProperties("default", "cart"))).allow_mult != allow_mult) return false;
    }
    return true;
  }

  static std::set<size_t> IdsOf(const Object& object) {
    std::set<size_t> ids;
    for (const std::string& value : ValuesOf(object)) ids.insert(std::stoul(value));
    return ids;
  }

  Async<> Run(Rng rng) {
    while (!stopping_) {
      co_await WriteOnce(rng.Below(cluster_.size()), rng.Chance(0.03));
      const TimePoint next = cluster_.client_clock().Now() + Duration(rng.Between(0, 200'000));
      co_await SleepUntil(cluster_.clients(), cluster_.client_clock(), next);
    }
    --running_;
  }

  Async<> WriteOnce(size_t node, bool reads_first) {
    const uint64_t era = era_;
    PutRequest put;
    put.key = kSwitchedKey;
    ClientWrite write;
    if (reads_first) {
      GetRequest get{kSwitchedKey, {}};
      get.options.r = QuorumValue::One();
      const auto found = co_await cluster_.Get(node, std::move(get), kLimit);
      if (!found) co_return;
      put.context = found->context;
      write.seen = IdsOf(found->object);
    }
    write.began = cluster_.now();
    const size_t id = writes_.size();
    writes_.push_back(std::move(write));
    put.content.value = std::to_string(id);
    put.options.w = put.options.dw = QuorumValue::One();
    const auto done = co_await cluster_.Put(node, std::move(put), kLimit);
    ClientWrite& ended = writes_[id];
    ended.outcome = done ? oracle::Outcome::kOk : oracle::OutcomeOf(done.error().code);
    if (ended.outcome == oracle::Outcome::kUnknown) co_return;
    ended.ended = cluster_.now();
    ended.keeps_siblings = era == era_ && keeps_siblings_;
  }

  TestCluster cluster_;
  Rng rng_;
  std::vector<ClientWrite> writes_;
  uint64_t era_ = 0;  // Changes whenever nodes may begin or cease to disagree on the property.
  bool keeps_siblings_ = false;
  // A write with an unknown outcome that takes effect later than this keeps siblings.
  TimePoint siblings_since_ = TimePoint::max();
  bool stopping_ = false;
  int running_ = 0;
};

TEST(AllowMultFaults, NoAcknowledgedSiblingIsLostWhileThePropertyChanges) {
  size_t promises = 0;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SwitchedBucket bucket(seed);
    for (const bool allow_mult : {true, false, true}) ASSERT_NO_FATAL_FAILURE(bucket.Switch(allow_mult));
    bucket.Split();
    bucket.Heal();
    ASSERT_NO_FATAL_FAILURE(bucket.Stop());
    const std::set<size_t> promised = bucket.Promised(), found = bucket.Read(0);
    promises += promised.size();
    EXPECT_TRUE(std::ranges::includes(found, promised)) << "seed " << seed;
    for (size_t node = 1; node < 4; ++node) EXPECT_EQ(bucket.Read(node), found) << "seed " << seed;
  }
  EXPECT_GE(promises, 100u) << "the clients hardly ever leave siblings";
}

// A value and a later tombstone are siblings; then allow_mult is switched off.
struct HiddenValue {
  bool listed = false, stays = false;

  friend bool operator==(const HiddenValue&, const HiddenValue&) = default;
};
HiddenValue HideAValue(std::string_view bug, const std::string& type) {
  SimClusterConfig config;
  config.planted = bug;
  config.service.reap_interval = std::chrono::seconds(10);
  config.service.reap_age_min = std::chrono::seconds(1);
  TestCluster cluster(config);
  const ObjectKey key{type, "cart", "ann"};
  const auto set_allow_mult = [&](bool allow_mult) {
    BucketPropertiesChange change;
    change.allow_mult = allow_mult;
    Must(cluster.Await(cluster.node(0).service().requests(0).SetProperties(type, key.bucket, change)));
  };
  const auto is_listed = [&] {
    const ListRequest keys{type, key.bucket, "", std::nullopt};
    return !Must(cluster.Await(cluster.List(0, keys, std::chrono::seconds(10)))).names.empty();
  };
  set_allow_mult(true);
  DeleteRequest removal;
  removal.key = key;
  removal.context = Must(cluster.Put(0, key, "one")).context;
  Must(cluster.Put(0, key, "two", removal.context));
  cluster.RunFor(std::chrono::seconds(1));
  Must(cluster.Delete(1, removal));
  cluster.RunFor(std::chrono::minutes(1));
  EXPECT_EQ(cluster.Read(2, key), std::vector<std::string>{"two"});
  EXPECT_TRUE(is_listed());
  set_allow_mult(false);
  EXPECT_TRUE(cluster.Read(2, key).empty());
  const bool listed = is_listed();
  cluster.RunFor(std::chrono::minutes(1));
  return {listed, cluster.Copies(key) > 0};
}

TEST(AllowMult, AKeyThatReadsAsDeletedIsNotListedAndIsRemoved) {
  EXPECT_EQ(HideAValue(kNoBug, "siblings"), HiddenValue());
  EXPECT_EQ(HideAValue(kNoBug, "default"), HiddenValue());
  EXPECT_TRUE(HideAValue("hidden-values-listed", "siblings").listed);
  EXPECT_TRUE(HideAValue("hidden-values-stay", "siblings").stays);
}

TEST(BucketProperties, AreInForceAtAllMembersThatAreUpWhenAChangeIsAcknowledged) {
  SimClusterConfig config;
  config.nodes = 5;
  config.shards = 3;
  TestCluster cluster(config);
  for (size_t changed_at = 0; changed_at < cluster.size(); ++changed_at) {
    BucketPropertiesChange change;
    change.allow_mult = changed_at % 2 == 0;
    change.pw = QuorumValue::Number(static_cast<uint32_t>(changed_at % 3 + 1));
    Must(cluster.Await(cluster.node(changed_at).service().requests(1).SetProperties("default", "cart", change)));
    for (size_t i = 0; i < cluster.size(); ++i) {
      const BucketProperties now =
          Must(cluster.Await(cluster.node(i).service().requests(2).GetProperties("default", "cart")));
      EXPECT_EQ(now.allow_mult, *change.allow_mult) << "set at node " << changed_at << ", read at " << i;
      EXPECT_EQ(now.pw, *change.pw) << "set at node " << changed_at << ", read at " << i;
    }
  }
}

}  // namespace
}  // namespace dynamo::sim

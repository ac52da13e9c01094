// In the type `default`, a write with a context replaces what it has seen, and one without overwrites.
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using ::testing::ElementsAre;

const ObjectKey kCart{"default", "carts", "ann"};

WriteOptions ByOne() {
  WriteOptions options = WithW(QuorumValue::One());
  options.dw = options.w;
  return options;
}

PutRequest OverwriteWith(const std::string& value) {
  PutRequest put;
  put.key = kCart;
  put.content.value = value;
  return put;
}

TEST(DefaultType, KeepsBothWritesThatFollowOneRead) {
  TestCluster cluster;
  Must(cluster.Put(0, kCart, "milk"));
  const Bytes context = Must(cluster.Get(0, kCart)).context;
  Must(cluster.Put(0, kCart, "bread", context));
  Must(cluster.Put(1, kCart, "eggs", context));
  EXPECT_THAT(cluster.Read(2, kCart), ElementsAre("bread", "eggs"));
  Must(cluster.Replace(2, kCart, "both"));
  EXPECT_THAT(cluster.Read(0, kCart), ElementsAre("both"));
}

TEST(DefaultType, DeleteLeavesAValueThatItsContextLacks) {
  TestCluster cluster;
  const Bytes context = Must(cluster.Put(0, kCart, "old")).context;
  Must(cluster.Put(1, kCart, "new"));
  Must(cluster.Delete(2, DeleteRequest{kCart, context, {}, {}}));
  EXPECT_THAT(cluster.Read(0, kCart), ElementsAre("new"));
  Must(cluster.Delete(2, DeleteRequest{kCart, {}, {}, {}}));
  EXPECT_TRUE(Must(cluster.Get(0, kCart)).object.deleted());
}

std::vector<std::string> CreatedByTwoClients(std::string_view bug) {
  SimClusterConfig config;
  config.planted = bug;
  TestCluster cluster(config);
  const Bytes absent = Must(cluster.Get(0, kCart)).context;
  Must(cluster.Put(0, kCart, "bread", absent));
  Must(cluster.Put(1, kCart, "eggs", absent));
  return cluster.Read(2, kCart);
}

TEST(DefaultType, KeepsBothValuesOfClientsThatHaveFoundNone) {
  EXPECT_THAT(CreatedByTwoClients(kNoBug), ElementsAre("bread", "eggs"));
  EXPECT_THAT(CreatedByTwoClients("absent-key-has-no-context"), ElementsAre("eggs"));
}

TEST(DefaultType, OverwriteReplacesAnEarlierValueThatItsCoordinatorLacks) {
  TestCluster cluster;
  cluster.CutOff({2});
  Must(cluster.Replace(0, kCart, "milk"));
  cluster.RunFor(std::chrono::seconds(1));
  Must(cluster.Put(2, kCart, "eggs", {}, ByOne()));
  cluster.network().HealAll();
  ASSERT_TRUE(cluster.AwaitDelivered());
  EXPECT_THAT(cluster.Read(1, kCart, WithR(QuorumValue::All())), ElementsAre("eggs"));
}

TEST(DefaultType, LaterWriteWithAContextStaysBesideAnOverwriteThatItHasNotSeen) {
  TestCluster cluster;
  const Bytes context = Must(cluster.Put(0, kCart, "milk", {}, WithW(QuorumValue::All()))).context;
  cluster.CutOff({2});
  Must(cluster.Put(0, kCart, "bread"));
  cluster.RunFor(std::chrono::seconds(1));
  Must(cluster.Put(2, kCart, "eggs", context, ByOne()));
  cluster.network().HealAll();
  ASSERT_TRUE(cluster.AwaitDelivered());
  EXPECT_THAT(cluster.Read(1, kCart, WithR(QuorumValue::All())), ElementsAre("bread", "eggs"));
}

TEST(DefaultType, ClientsThatOnlyOverwriteAndDeleteSeeNoSiblings) {
  SimClusterConfig config;
  config.nodes = 5;
  TestCluster cluster(config);
  Rng rng = cluster.world().MakeRng("overwrites");
  for (int step = 0; step < 200; ++step) {
    if (step % 20 == 0) cluster.CutOff({rng.Below(5)});
    if (step % 20 == 10) cluster.network().HealAll();
    const auto put = cluster.Begin(cluster.Put(rng.Below(5), OverwriteWith(std::to_string(step)), Duration(1'000'000)));
    const auto erase = cluster.Begin(cluster.Delete(rng.Below(5), {kCart, {}, {}, {}}, Duration(1'000'000)));
    ASSERT_TRUE(cluster.RunUntil([&] { return put->has_value() && erase->has_value(); }));
    const Result<GetReply> read = cluster.Get(rng.Below(5), kCart);
    ASSERT_LE(read ? read->object.siblings.size() : 0, 1u) << step;
  }
}

TEST(DefaultType, ClientsThatOverwriteAnyExistingValueSeeNoSiblings) {
  TestCluster cluster;
  Must(cluster.Put(0, kCart, "first"));
  std::vector<Answer<Result<PutReply>>> answers;
  for (size_t client = 0; client < 12; ++client) {
    PutRequest put = OverwriteWith(std::to_string(client));
    put.condition = {PutCondition::Kind::kMatchesTag, "*"};
    answers.push_back(cluster.Begin(cluster.Put(client % 3, std::move(put), std::chrono::seconds(10))));
  }
  for (const auto& answer : answers) {
    ASSERT_TRUE(cluster.RunUntil([&] { return answer->has_value(); }));
    Must(**answer);
  }
  EXPECT_EQ(cluster.Read(1, kCart).size(), 1u);
}

TEST(DefaultType, LastWriteWinsOnceAllowMultIsSetToFalse) {
  TestCluster cluster;
  const auto set = [&](BucketPropertiesChange change) {
    Must(cluster.Await(cluster.SetProperties(0, {kCart.type, kCart.bucket, change}, std::chrono::seconds(10))));
  };
  const auto after_two_writes = [&] {
    const Bytes context = Must(cluster.Put(0, kCart, "milk")).context;
    Must(cluster.Put(0, kCart, "bread", context));
    Must(cluster.Put(0, kCart, "eggs", context));
    return cluster.Read(1, kCart);
  };
  BucketPropertiesChange without_siblings, reset;
  without_siblings.allow_mult = false;
  reset.reset = true;
  set(without_siblings);
  EXPECT_THAT(after_two_writes(), ElementsAre("eggs"));
  set(reset);
  EXPECT_THAT(after_two_writes(), ElementsAre("bread", "eggs"));
}

}  // namespace
}  // namespace dynamo::sim

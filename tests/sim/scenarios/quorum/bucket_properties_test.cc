// Buckets whose allow_mult differs from that of their type.
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

const ObjectKey kDefaultKey{"default", "cart", "ann"};

Status SetAllowMult(TestCluster& cluster, bool allow_mult, const std::string& type = "default") {
  BucketPropertiesChange change;
  change.allow_mult = allow_mult;
  return cluster.Await(cluster.SetProperties(0, {type, "cart", change}, std::chrono::seconds(10)));
}

TEST(AllowMult, SwitchedOffTheLatestValueIsShownAndTheNextWriteReplacesAll) {
  TestCluster cluster;
  Must(SetAllowMult(cluster, true));
  Must(cluster.Put(0, kDefaultKey, "milk"));
  cluster.RunFor(std::chrono::seconds(1));
  Must(cluster.Put(1, kDefaultKey, "eggs"));
  EXPECT_THAT(cluster.Read(2, kDefaultKey), ElementsAre("eggs", "milk"));
  Must(SetAllowMult(cluster, false));
  EXPECT_THAT(cluster.Read(2, kDefaultKey), ElementsAre("eggs"));
  PutRequest last{kDefaultKey, {}, {}, {}, {}, /*return_object=*/true};
  last.content.value = "bread";
  EXPECT_THAT(ValuesOf(Must(cluster.Put(0, last)).object.value()), ElementsAre("bread"));
  Must(SetAllowMult(cluster, true));
  EXPECT_THAT(cluster.Read(1, kDefaultKey), ElementsAre("bread"));
}

TEST(AllowMult, ADeletionRemovesValuesThatAreNotShown) {
  TestCluster cluster;
  Must(SetAllowMult(cluster, true));
  Must(cluster.Put(0, kDefaultKey, "milk"));
  Must(cluster.Put(1, kDefaultKey, "eggs"));
  Must(SetAllowMult(cluster, false));
  Must(cluster.Delete(0, kDefaultKey));
  Must(SetAllowMult(cluster, true));
  EXPECT_TRUE(Must(cluster.Get(1, kDefaultKey)).object.deleted());
}

}  // namespace
}  // namespace dynamo::sim

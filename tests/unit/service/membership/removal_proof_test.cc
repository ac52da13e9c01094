#include "node/service/membership/removal_proof.h"

#include <gtest/gtest.h>

namespace dynamo {
namespace {

TEST(RemovalProof, IsValidForOneNodeAndTopologyOfSameCluster) {
  Topology known;
  known.version = {1, 4};
  known.context_keys = {{.id = 1, .secret = "secret", .signs = true}};
  Topology later = known;
  later.version.epoch = 9;
  const Bytes proof = ProveRemoval(later, NodeId{2});
  EXPECT_TRUE(IsRemovalProved(known, NodeId{2}, later.version, proof));
  EXPECT_FALSE(IsRemovalProved(known, NodeId{1}, later.version, proof));
  EXPECT_FALSE(IsRemovalProved(known, NodeId{2}, known.version, proof));
  EXPECT_FALSE(IsRemovalProved(known, NodeId{2}, later.version, ""));
  Topology foreign = known;
  foreign.context_keys[0].secret = "another";
  EXPECT_FALSE(IsRemovalProved(foreign, NodeId{2}, later.version, proof));
}

}  // namespace
}  // namespace dynamo

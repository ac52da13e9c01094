#include "node/api/dynamodb/table_description.h"

#include <gtest/gtest.h>

namespace dynamo::dynamodb {
namespace {

TEST(TableDescription, ReplicaThatBecomesStaleWhileItJoinsIsNoLongerBeingCreated) {
  table::Definition replica;
  replica.state = table::State::kCreating;
  replica.replication.emplace(/*self=*/1).shared.replicas.push_back({/*id=*/1, "us"});
  EXPECT_EQ(StatusOf(replica), table::State::kCreating);
  replica.replication->shared.replicas.front().phase = table::ReplicaPhase::kStale;
  EXPECT_EQ(StatusOf(replica), table::State::kActive);
  replica.state = table::State::kDeleting;
  EXPECT_EQ(StatusOf(replica), table::State::kDeleting);
}

}  // namespace
}  // namespace dynamo::dynamodb

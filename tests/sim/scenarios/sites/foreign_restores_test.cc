// What the restores of another site do to this one.
#include <gmock/gmock.h>

#include "node/core/crdt/crdt_codec.h"
#include "tests/sim/scenarios/sites/shared_sites.h"

namespace dynamo::sim {
namespace {

// Sites of one node that share only this type. Site b has a backup of it.
class RestoringSite : public SharedSites {
 public:
  explicit RestoringSite(const char* shared_type)
      : SharedSites(kNoBug, {.nodes = 1, .shares = false, .n_val = 1}), shared_type_(shared_type) {
    Share(shared_type, names());
    EXPECT_TRUE(AwaitDecisions());
    CatchUp();
    EXPECT_EQ(RunJob("b", "backup", BackupJob()).error, "");
  }

  // Returns the error.
  std::string RestoreAtB(const std::string& id) {
    BackupJob job;
    job.kind = BackupJob::Kind::kRestore;
    job.type = shared_type_;
    return RunJob("b", id, job).error;
  }

  // Adds to a counter at a, and returns the number of its actors.
  size_t CountAtA() {
    const ObjectKey counter = Key(0, "counters");
    Update("a", counter, {CrdtType::kCounter, 1, {}, {}});
    world.RunFor(1s);
    for (const auto& [storage_key, stored] : sites.at("a").node(0).disk().applied(ColumnFamily::kObjects)) {
      if (ParseStorageKey(storage_key).value().type == counter.type)
        return Must(DecodeState(stored)).head.counter.size();
    }
    return 0;
  }

 private:
  std::string shared_type_;
};

TEST(ForeignRestores, OfASiteWithoutSharedCountersAddNoActors) {
  RestoringSite group("lww");
  ASSERT_EQ(group.CountAtA(), 1u);
  ASSERT_EQ(group.RestoreAtB("restore"), "");
  EXPECT_EQ(group.CountAtA(), 1u);
}

TEST(ForeignRestores, OfSharedCountersSetLaterIncrementsApart) {
  RestoringSite group("counters");
  ASSERT_EQ(group.CountAtA(), 1u);
  ASSERT_EQ(group.RestoreAtB("restore"), "");
  EXPECT_EQ(group.CountAtA(), 2u);
}

TEST(ForeignRestores, CountEachTimeThatOneRunBeginsAgain) {
  RestoringSite group("lww");
  peer::Request request;
  request.mutable_restore_lease()->set_run(7);
  request.mutable_restore_lease()->set_stamp(1);
  for (int i = 0; i < 300; ++i) {
    for (const bool ends : {false, true}) {
      request.mutable_restore_lease()->set_end(ends);
      group.Send("b", "a", request);
      group.world.RunFor(500ms);
    }
  }
  EXPECT_THAT(group.RestoreAtB("too many"), ::testing::HasSubstr("too many restores"));
  group.world.RunFor(61min);
  EXPECT_EQ(group.RestoreAtB("an hour later"), "");
}

}  // namespace
}  // namespace dynamo::sim

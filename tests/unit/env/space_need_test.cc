#include "node/env/space_need.h"

#include <gtest/gtest.h>

#include <utility>

#include "node/core/version/object.h"

namespace dynamo {
namespace {

Write By(uint64_t actor, bool tombstone) {
  Write write;
  write.actor = {actor};
  write.tombstone = tombstone;
  return write;
}

WriteOp Put(const Object& object, ColumnFamily family = ColumnFamily::kObjects) {
  return {WriteOp::Kind::kPut, family, "k", EncodeObject(object)};
}

TEST(SpaceNeed, IsNoneForDeletionsAndMetadata) {
  EXPECT_EQ(SpaceNeedOf({}), SpaceNeed::kNone);
  EXPECT_EQ(SpaceNeedOf({{WriteOp::Kind::kDelete, ColumnFamily::kObjects, "k", {}},
                         {WriteOp::Kind::kPut, ColumnFamily::kMeta, "k", "v"}}),
            SpaceNeed::kNone);
}

TEST(SpaceNeed, IsTombstonesForDeletesThatLeaveNoSibling) {
  const Object value = ApplyWrite({}, {}, By(1, /*tombstone=*/false));
  const Object deleted = ApplyWrite(value, ContextOf(value), By(1, /*tombstone=*/true));
  const Object half_deleted = ApplyWrite(value, {}, By(2, /*tombstone=*/true));
  EXPECT_EQ(SpaceNeedOf({Put(deleted), Put(deleted, ColumnFamily::kHints)}), SpaceNeed::kTombstones);
  EXPECT_EQ(SpaceNeedOf({Put(half_deleted)}), SpaceNeed::kNewData);
  EXPECT_EQ(SpaceNeedOf({Put(deleted), Put(value)}), SpaceNeed::kNewData);
  EXPECT_EQ(SpaceNeedOf({{WriteOp::Kind::kPut, ColumnFamily::kObjects, "k", "no object"}}), SpaceNeed::kNewData);
}

TEST(SpaceNeed, CountsNamesOnlyIfTheyAreAdded) {
  const Object value = ApplyWrite({}, {}, By(1, /*tombstone=*/false));
  const Object deleted = ApplyWrite(value, ContextOf(value), By(1, /*tombstone=*/true));
  const WriteOp name{WriteOp::Kind::kPut, ColumnFamily::kNames, "k", {}};
  const WriteOp no_name{WriteOp::Kind::kDelete, ColumnFamily::kNames, "k", {}};
  EXPECT_EQ(SpaceNeedOf({Put(deleted), no_name}), SpaceNeed::kTombstones);
  EXPECT_EQ(SpaceNeedOf({name}), SpaceNeed::kNewData);
}

}  // namespace
}  // namespace dynamo

// A large set that has lost records never looks whole.
#include "node/service/records/crdt_records.h"

#include <gtest/gtest.h>

#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/version/object_key.h"
#include "tests/sim/storage.h"

namespace dynamo {
namespace {

constexpr ColumnFamily kElements = ColumnFamily::kElements;

Bytes Element(int number) { return "element" + std::to_string(1000 + number); }

class LostRecords : public testing::Test {
 protected:
  LostRecords() {
    disk_.Attach(process_);
    PlacedKey key{{"sets", "b", "k"}, {}, {}, 0};
    key.storage_key = StorageKeyOf(key.key, /*ring_seed=*/7);
    key.position = PositionOfStorageKey(key.storage_key);
    key_ = std::make_shared<const PlacedKey>(std::move(key));
    CrdtState set;
    set.head.type = CrdtType::kSet;
    for (uint64_t i = 0; i < 100; ++i) {
      set.elements[Element(static_cast<int>(i))] = {Dot{ActorId{1}, i + 1}};
      set.head.applied.Add(DotRange{ActorId{1}, i + 1, i + 1});
    }
    Summarize(set.elements, &set.head);
    StoredCrdt nothing;
    nothing.state.head.type = CrdtType::kSet;
    disk_.Apply(ReplaceCrdt(*key_, nothing, set));
    disk_.Sync([] {});
    world_.RunFor(std::chrono::seconds(1));
  }

  Bytes Head() { return disk_.applied(ColumnFamily::kObjects).at(key_->storage_key); }
  void Lose(int first, int last) {
    const auto records = disk_.durable(kElements).begin();
    disk_.Rot(kElements, std::next(records, 1 + first)->first, std::next(records, 1 + last)->first);
    disk_.DropRotten();
  }
  Result<StoredCrdt> Read(std::optional<std::vector<Bytes>> only) {
    return world_.Await(scope_, ReadStoredCrdt(&storage_, key_, Head(), CrdtType::kSet, std::move(only)));
  }
  Status Mend(bool last_copy) {
    const Result<WriteOps> ops = world_.Await(scope_, RepairRecords(&storage_, key_, Head(), last_copy));
    if (!ops) return Fail(ops.error());
    disk_.Apply(*ops);
    return {};
  }

  sim::SimWorld world_{1};
  sim::ProcessId process_ = world_.StartProcess();
  Scope scope_{world_.executor()};
  sim::SimDisk disk_{&world_, world_.MakeRng("disk"), sim::SimDiskConfig{}};
  sim::SimStorage storage_{&world_, process_, &scope_, &disk_};
  KeyPtr key_;
};

// Otherwise a removal of the lost element would find nothing to remove.
TEST_F(LostRecords, NoElementIsReadAlone) {
  ASSERT_EQ(Read({{Element(50)}})->state.elements.size(), 1U);
  Lose(40, 60);
  for (const int number : {0, 50, 99}) {
    const Result<StoredCrdt> read = Read({{Element(number)}});
    ASSERT_FALSE(read.has_value()) << number;
    EXPECT_EQ(read.error().code, Errc::kCorrupt);
  }
  EXPECT_EQ(Mend(/*last_copy=*/false).error().code, Errc::kCorrupt);
}

TEST_F(LostRecords, LastCopyGoesOnWithWhatIsLeft) {
  Lose(40, 60);
  ASSERT_TRUE(Mend(/*last_copy=*/true).has_value());
  EXPECT_EQ(Read({{Element(39)}})->state.elements.size(), 1U);
  EXPECT_EQ(Read({{Element(40)}})->state.elements.size(), 0U);
  const Result<StoredCrdt> all = Read(std::nullopt);
  ASSERT_TRUE(all.has_value()) << all.error().message;
  EXPECT_EQ(all->state.elements.size(), 80U);
}

TEST_F(LostRecords, WholeSetWithoutTheHeadOfItsRecordsIsMended) {
  disk_.Apply({{WriteOp::Kind::kDelete, kElements, disk_.applied(kElements).begin()->first, {}}});
  EXPECT_EQ(Read({{Element(50)}})->state.elements.size(), 100U);
  EXPECT_FALSE(world_.Await(scope_, ReadWithRecords(&storage_, key_)).has_value());
  ASSERT_TRUE(Mend(/*last_copy=*/false).has_value());
  EXPECT_EQ(Read({{Element(50)}})->state.elements.size(), 1U);
  EXPECT_TRUE(world_.Await(scope_, ReadWithRecords(&storage_, key_)).has_value());
}

}  // namespace
}  // namespace dynamo

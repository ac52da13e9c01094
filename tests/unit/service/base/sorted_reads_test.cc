// Keys that are read together are found as by single reads.
#include "node/service/base/sorted_reads.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/storage.h"

namespace dynamo {
namespace {

Bytes Key(int number) { return "key" + std::to_string(100'000 + number); }

class ReadSortedTest : public testing::Test {
 protected:
  ReadSortedTest() {
    disk_.Attach(process_);
    WriteOps ops;
    for (int i = 0; i < 3000; ++i) {
      if (i % 3 != 0) ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kObjects, Key(i), std::to_string(i)});
    }
    disk_.Apply(ops);
    disk_.Sync([] {});
    world_.RunFor(std::chrono::seconds(1));
  }

  // By number: the value, or why there is none.
  std::map<int, std::string> Read(const std::vector<int>& numbers, size_t page_bytes = 1u << 20) {
    std::vector<Bytes> keys;
    for (const int number : numbers) keys.push_back(Key(number));
    std::map<int, std::string> found;
    const auto keep = [&](size_t index, const Result<std::optional<Bytes>>& value) {
      EXPECT_TRUE(found.emplace(numbers[index], !value ? "corrupt" : value->value_or("absent")).second);
    };
    const Status read = world_.Await(
        scope_, ReadSorted(StoredIn(&storage_, ColumnFamily::kObjects), std::move(keys), page_bytes, keep));
    EXPECT_TRUE(read.has_value());
    EXPECT_EQ(found.size(), numbers.size());
    return found;
  }

  static std::string Expected(int number) { return number % 3 == 0 ? "absent" : std::to_string(number); }

  sim::SimWorld world_{1};
  sim::ProcessId process_ = world_.StartProcess();
  Scope scope_{world_.executor()};
  sim::SimDisk disk_{&world_, world_.MakeRng("disk"), sim::SimDiskConfig{}};
  sim::SimStorage storage_{&world_, process_, &scope_, &disk_};
};

TEST_F(ReadSortedTest, FindsAllOfManyAndOfFew) {
  for (const int step : {1, 2, 50, 999}) {
    std::vector<int> numbers;
    for (int number = 0; number < 3100; number += step) numbers.push_back(number);
    for (const auto& [number, value] : Read(numbers)) EXPECT_EQ(value, number < 3000 ? Expected(number) : "absent");
  }
  EXPECT_TRUE(Read({}).empty());
}

TEST_F(ReadSortedTest, GoesOnWhereAPageIsFull) {
  std::vector<int> numbers;
  for (int number = 0; number < 200; ++number) numbers.push_back(number);
  for (const auto& [number, value] : Read(numbers, /*page_bytes=*/1)) EXPECT_EQ(value, Expected(number));
}

TEST_F(ReadSortedTest, ReadsNoValueOfAnotherKey) {
  disk_.Apply({{WriteOp::Kind::kPut, ColumnFamily::kObjects, Key(3), Bytes(1u << 20, 'x')}});
  Read({1, 2, 4, 5});
  EXPECT_LT(disk_.scanned_bytes(ColumnFamily::kObjects), 1000u);
}

TEST_F(ReadSortedTest, ReportsOnlyDamagedValues) {
  disk_.Rot(ColumnFamily::kObjects, Key(100), Key(100) + '\0');
  std::vector<int> numbers;
  for (int number = 0; number < 200; ++number) numbers.push_back(number);
  for (const auto& [number, value] : Read(numbers)) EXPECT_EQ(value, number == 100 ? "corrupt" : Expected(number));
}

}  // namespace
}  // namespace dynamo

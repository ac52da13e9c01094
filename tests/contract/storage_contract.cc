#include "tests/contract/storage_contract.h"

#include <gmock/gmock.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "common/base/rng.h"
#include "node/env/sst_files_dropped.h"

namespace dynamo {

WriteSequence StorageContract::Write(WriteOps ops, ShardIndex shard) {
  const Result<WriteSequence> written = harness_->Await(storage(shard).Write(std::move(ops)), shard);
  EXPECT_TRUE(written.has_value());
  return written.value_or(0);
}

void StorageContract::Sync(WriteSequence sequence, ShardIndex shard) {
  EXPECT_TRUE(harness_->Await(storage(shard).Sync(sequence), shard).has_value());
}

std::optional<Bytes> StorageContract::Read(ColumnFamily family, const Bytes& key, ShardIndex shard) {
  const auto quick = storage(shard).TryGet(family, key);
  const Result<std::optional<Bytes>> slow = harness_->Await(storage(shard).Get(family, key), shard);
  EXPECT_TRUE(slow.has_value());
  if (quick) {
    EXPECT_EQ(*quick, slow);
  }
  return slow.value_or(std::nullopt);
}

std::vector<KeyValue> StorageContract::Scan(ColumnFamily family, Bytes begin, Bytes end, size_t max_items,
                                            size_t max_bytes) {
  auto items = harness_->Await(storage().Scan(family, std::move(begin), std::move(end), max_items, max_bytes));
  EXPECT_TRUE(items.has_value());
  return items.value_or(std::vector<KeyValue>());
}

namespace {

using ::testing::ElementsAre;

constexpr ColumnFamily kObjects = ColumnFamily::kObjects;
constexpr ColumnFamily kMeta = ColumnFamily::kMeta;

WriteOp PutOp(Bytes key, Bytes value, ColumnFamily family = kMeta) {
  return {WriteOp::Kind::kPut, family, std::move(key), std::move(value)};
}
WriteOp DeleteOp(Bytes key) { return {WriteOp::Kind::kDelete, kMeta, std::move(key), {}}; }

std::vector<Bytes> Keys(const std::vector<KeyValue>& items) {
  std::vector<Bytes> keys;
  for (const KeyValue& item : items) keys.push_back(item.key);
  return keys;
}

TEST_P(StorageContract, SnapshotShowsNoLaterWrite) {
  Write({PutOp("a", "old"), PutOp("b", "old")});
  const std::unique_ptr<StorageScanner> snapshot = storage().OpenSnapshot(kMeta, "a", "z");
  Write({PutOp("a", "new"), DeleteOp("b"), PutOp("c", "new")});
  const std::vector<KeyValue> items = harness_->Await(snapshot->Scan(kMeta, "a", "z", 10, 1000)).value();
  ASSERT_THAT(Keys(items), ElementsAre("a", "b"));
  EXPECT_EQ(items.front().value, "old");
}

TEST_P(StorageContract, GetTogetherReadsSeveralFamiliesAlsoOfASnapshot) {
  Write({PutOp("a", "stub", kObjects), PutOp("a", "old", ColumnFamily::kNames)});
  const std::unique_ptr<StorageScanner> snapshot = storage().OpenSnapshot(kObjects, "a", "z");
  Write({PutOp("a", "new", ColumnFamily::kNames)});
  const std::vector<KeyInFamily> keys{{ColumnFamily::kNames, "a"}, {kObjects, "b"}, {kObjects, "a"}};
  const auto values_of = [&](StorageScanner* source) {
    std::vector<Bytes> values;
    const auto found = harness_->Await(source->GetTogether(keys));
    for (const ReadValue& value : found.value()) values.push_back(value.value().value_or("absent"));
    return values;
  };
  EXPECT_THAT(values_of(snapshot.get()), ElementsAre("old", "absent", "stub"));
  EXPECT_THAT(values_of(&storage()), ElementsAre("new", "absent", "stub"));
}

TEST_P(StorageContract, AppendsOfOneBatchAreJoinedAndALaterBatchReplacesThem) {
  const auto append = [](Bytes key, Bytes value) {
    return WriteOp{WriteOp::Kind::kAppend, kMeta, std::move(key), std::move(value)};
  };
  const uint64_t batch = storage().open_batch();
  Write({append("a", "1"), append("b", "2"), append("a", "3")});
  EXPECT_EQ(Read(kMeta, "a"), "13");
  EXPECT_NE(storage().open_batch(), batch);
  Write({append("a", "4")});
  EXPECT_EQ(Read(kMeta, "a"), "4");
  EXPECT_EQ(Read(kMeta, "b"), "2");
}

TEST_P(StorageContract, MissingKeyIsNotFound) { EXPECT_EQ(Read(kMeta, "key"), std::nullopt); }

TEST_P(StorageContract, GetManyFindsWhatGetFindsUntilItHasEnoughBytes) {
  for (const ColumnFamily family : {kObjects, ColumnFamily::kNames}) {
    std::vector<Bytes> keys;
    WriteOps ops;
    for (int i = 100; i < 200; ++i) {
      keys.push_back(std::to_string(i));
      if (i % 3 != 0) ops.push_back(PutOp(keys.back(), keys.back(), family));
    }
    Write(std::move(ops));
    const auto values = harness_->Await(storage().GetMany(family, keys, 1000));
    ASSERT_EQ(values.size(), keys.size());
    for (size_t i = 0; i < keys.size(); ++i) EXPECT_EQ(values[i].value(), Read(family, keys[i]));
    EXPECT_EQ(harness_->Await(storage().GetMany(family, keys, 1)).size(), 1u);
  }
}

TEST_P(StorageContract, ReadsSeeCompletedWrites) {
  Write({PutOp("key", "one")});
  EXPECT_EQ(Read(kMeta, "key"), "one");
  Write({PutOp("key", "two")});
  EXPECT_EQ(Read(kMeta, "key"), "two");
  Write({DeleteOp("key")});
  EXPECT_EQ(Read(kMeta, "key"), std::nullopt);
}

Async<> WriteAndSay(Storage* storage, WriteOps ops, bool* resumed) {
  (void)co_await storage->Write(std::move(ops));
  *resumed = true;
}

Async<> LookMeanwhile(Storage* storage, const bool* resumed, std::vector<Bytes>* too_early) {
  const auto seen = storage->TryGet(kMeta, "key");
  if (!*resumed && seen && seen->has_value() && **seen) too_early->push_back(***seen);
  co_return;
}

TEST_P(StorageContract, TryGetHidesUnfinishedWrites) {
  for (int round = 0; round < 10; ++round) {
    bool resumed = false;
    std::vector<Bytes> too_early;
    harness_->scope(0).Spawn(WriteAndSay(&storage(), {PutOp("key", "value")}, &resumed));
    harness_->scope(0).Spawn(LookMeanwhile(&storage(), &resumed, &too_early));
    harness_->RunUntil([&resumed] { return resumed; });
    EXPECT_THAT(too_early, ElementsAre());
    Write({DeleteOp("key")});
  }
}

TEST_P(StorageContract, ShardsSeeEachOthersWrites) {
  Write({PutOp("key", "of shard 1")}, /*shard=*/1);
  EXPECT_EQ(Read(kMeta, "key", /*shard=*/0), "of shard 1");
}

TEST_P(StorageContract, LastOperationOfABatchWins) {
  Write({PutOp("a", "1"), DeleteOp("a"), PutOp("b", "1"), PutOp("b", "2")});
  EXPECT_EQ(Read(kMeta, "a"), std::nullopt);
  EXPECT_EQ(Read(kMeta, "b"), "2");
}

TEST_P(StorageContract, WritesOfAWakeUpKeepTheirOrder) {
  bool first = false, second = false;
  harness_->scope(0).Spawn(WriteAndSay(&storage(), {PutOp("key", "first")}, &first));
  harness_->scope(0).Spawn(WriteAndSay(&storage(), {PutOp("key", "second")}, &second));
  harness_->RunUntil([&] { return first && second; });
  EXPECT_EQ(Read(kMeta, "key"), "second");
}

TEST_P(StorageContract, FamiliesAreSeparate) {
  Write({PutOp("key", "meta", kMeta), PutOp("key", "hint", ColumnFamily::kHints)});
  EXPECT_EQ(Read(kMeta, "key"), "meta");
  EXPECT_EQ(Read(ColumnFamily::kHints, "key"), "hint");
  EXPECT_EQ(Read(kObjects, "key"), std::nullopt);
}

TEST_P(StorageContract, ScansNamesInBothDirections) {
  for (const char* key : {"a", "b", "c", "d", "e"}) Write({PutOp(key, "name", ColumnFamily::kNames)});
  const auto scan = [this](NamesScan range) {
    const std::optional<std::vector<KeyValue>> at_once = storage().TryScanNames(range);
    auto keys = Keys(harness_->Await(storage().ScanNames(std::move(range))).value());
    if (at_once) EXPECT_EQ(Keys(*at_once), keys);
    return keys;
  };
  EXPECT_THAT(scan({"b", "e", /*backward=*/false, 2, 1000}), ElementsAre("b", "c"));
  EXPECT_THAT(scan({"b", "e", /*backward=*/true, 9, 1000}), ElementsAre("d", "c", "b"));
  EXPECT_THAT(scan({"b", "z", /*backward=*/true, 2, 1000}), ElementsAre("e", "d"));
  EXPECT_THAT(scan({"b", "dd", /*backward=*/true, 9, 1}), ElementsAre("d"));
  EXPECT_THAT(scan({"bb", "c", /*backward=*/true, 9, 1000}), ElementsAre());
}

TEST_P(StorageContract, ScanOfNamesIsWholeBehindManyDeletionsAndAboveTheSizeOfAQuickOne) {
  constexpr ColumnFamily kNames = ColumnFamily::kNames;
  WriteOps puts, deletes;
  for (int i = 1000; i < 1400; ++i) {
    puts.push_back(PutOp(std::to_string(i), Bytes(1000, 'x'), kNames));
    if (i < 1200) deletes.push_back({WriteOp::Kind::kDelete, kNames, std::to_string(i), {}});
  }
  Write(std::move(puts));
  Write(std::move(deletes));
  for (const char* begin : {"1000", "1200"}) {
    const NamesScan scan{begin, "2", /*backward=*/false, SIZE_MAX, SIZE_MAX};
    if (const auto at_once = storage().TryScanNames(scan)) EXPECT_EQ(at_once->size(), 200u);
    EXPECT_EQ(harness_->Await(storage().ScanNames(scan)).value().size(), 200u);
  }
}

// RocksDB has both in one column family.
TEST_P(StorageContract, ElementsAndNamesDoNotSeeEachOther) {
  constexpr ColumnFamily kElements = ColumnFamily::kElements, kNames = ColumnFamily::kNames;
  const Bytes last_position(16, '\xfe');
  Write({PutOp("a", "element", kElements), PutOp(last_position, "element", kElements), PutOp("a", "name", kNames),
         PutOp(last_position, "name", kNames)});
  EXPECT_EQ(Read(kElements, "a"), "element");
  EXPECT_EQ(Read(kNames, "a"), "name");
  for (const ColumnFamily family : {kElements, kNames}) {
    const Bytes value = family == kElements ? "element" : "name";
    for (const Bytes& begin : {Bytes(), Bytes("a")}) {
      const std::vector<KeyValue> found = Scan(family, begin, "");
      EXPECT_THAT(Keys(found), ElementsAre("a", last_position));
      for (const KeyValue& item : found) EXPECT_EQ(item.value, value);
    }
    EXPECT_THAT(Keys(Scan(family, "", "b")), ElementsAre("a"));
    EXPECT_THAT(Keys(Scan(family, "b", "")), ElementsAre(last_position));
  }
}

TEST_P(StorageContract, ScansAHalfOpenRangeInByteOrder) {
  const Bytes low("\x01\x00", 2), high("\xff\x01", 2);
  Write({PutOp(high, "5"), PutOp("b", "3"), PutOp("a", "2"), PutOp(low, "1"), PutOp("c", "4")});
  EXPECT_THAT(Keys(Scan(kMeta, "", "")), ElementsAre(low, "a", "b", "c", high));
  EXPECT_THAT(Keys(Scan(kMeta, "a", "c")), ElementsAre("a", "b"));
  EXPECT_THAT(Keys(Scan(kMeta, "aa", "")), ElementsAre("b", "c", high));
  EXPECT_THAT(Keys(Scan(kMeta, "d", "e")), ElementsAre());
  EXPECT_EQ(Scan(kMeta, "b", "c")[0].value, "3");
}

TEST_P(StorageContract, ScanStopsAtItsLimitsAndCanContinue) {
  WriteOps ops;
  for (char letter = 'a'; letter < 'a' + 10; ++letter) ops.push_back(PutOp(Bytes(1, letter), Bytes(100, 'x')));
  Write(std::move(ops));
  EXPECT_THAT(Keys(Scan(kMeta, "", "", /*max_items=*/3)), ElementsAre("a", "b", "c"));
  EXPECT_THAT(Keys(Scan(kMeta, Bytes("c\0", 2), "", 2)), ElementsAre("d", "e"));
  EXPECT_THAT(Keys(Scan(kMeta, "", "", 1000, /*max_bytes=*/1)), ElementsAre("a"));
  const size_t some = Scan(kMeta, "", "", 1000, /*max_bytes=*/350).size();
  EXPECT_GE(some, 3u);
  EXPECT_LE(some, 4u);
}

Async<> ScanInto(Storage* storage, std::vector<KeyValue>* items, bool* done) {
  *items = (co_await storage->Scan(kMeta, "", "", 1000, 1 << 20)).value();
  *done = true;
}

TEST_P(StorageContract, ScanReadsASnapshot) {
  Write({PutOp("a", "0"), PutOp("z", "0")});
  for (int round = 1; round <= 20; ++round) {
    bool scanned = false, written = false;
    std::vector<KeyValue> items;
    const Bytes value = std::to_string(round);
    harness_->scope(0).Spawn(ScanInto(&storage(), &items, &scanned));
    harness_->scope(0).Spawn(WriteAndSay(&storage(), {PutOp("a", value), PutOp("z", value)}, &written));
    harness_->RunUntil([&] { return scanned && written; });
    ASSERT_EQ(items.size(), 2u);
    EXPECT_EQ(items[0].value, items[1].value);
  }
}

TEST_P(StorageContract, SequencesIncrease) {
  const WriteSequence first = Write({PutOp("a", "1")});
  EXPECT_LT(first, Write({PutOp("a", "2")}));
}

TEST_P(StorageContract, SyncedWritesSurviveACrash) {
  const WriteSequence first = Write({PutOp("a", "1")});
  const WriteSequence second = Write({PutOp("b", "2"), PutOp("c", "3")});
  Sync(second);
  Sync(first);
  harness_->CrashAndReopen();
  EXPECT_EQ(Read(kMeta, "a"), "1");
  EXPECT_EQ(Read(kMeta, "b"), "2");
  EXPECT_EQ(Read(kMeta, "c"), "3");
}

// Between and above keys that are in the log only.
TEST_P(StorageContract, FinishedBulkWriteIsVisibleAndSurvivesACrash) {
  constexpr ColumnFamily kNames = ColumnFamily::kNames, kElements = ColumnFamily::kElements;
  Write({PutOp("a", "log", kObjects),
         PutOp("b", "log", kObjects),
         PutOp("c", "log", kObjects),
         {WriteOp::Kind::kDelete, kObjects, "d", {}}});
  const std::unique_ptr<BulkWrite> bulk = storage().NewBulkWrite();
  const auto add = [&](WriteOps ops) { EXPECT_TRUE(harness_->Await(bulk->Add(std::move(ops)))); };
  add({PutOp("b", "table", kObjects), PutOp("z", "name", kNames), PutOp("note", "meta", kMeta)});
  EXPECT_EQ(Read(kObjects, "b"), "log");
  add({PutOp("d", "table", kObjects), PutOp("a", "name", kNames), PutOp("z", "element", kElements)});
  ASSERT_TRUE(harness_->Await(bulk->Finish()));
  for (const bool crashed : {false, true}) {
    if (crashed) harness_->CrashAndReopen();
    EXPECT_EQ(Read(kObjects, "b"), "table") << crashed;
    EXPECT_EQ(Read(kObjects, "d"), "table") << crashed;
    EXPECT_EQ(Read(kMeta, "note"), "meta") << crashed;
    EXPECT_EQ(Read(kElements, "z"), "element") << crashed;
    EXPECT_THAT(Keys(Scan(kNames, "", "")), ElementsAre("a", "z")) << crashed;
  }
  Write({PutOp("b", "later", kObjects)});
  EXPECT_EQ(Read(kObjects, "b"), "later");
}

TEST_P(StorageContract, UnfinishedBulkWriteLeavesNothing) {
  std::unique_ptr<BulkWrite> bulk = storage().NewBulkWrite();
  EXPECT_TRUE(harness_->Await(bulk->Add({PutOp("a", "table", kObjects)})));
  bulk.reset();
  EXPECT_EQ(Read(kObjects, "a"), std::nullopt);
}

TEST_P(StorageContract, BulkWriteNeedsSpace) {
  const std::unique_ptr<BulkWrite> bulk = storage().NewBulkWrite();
  EXPECT_TRUE(harness_->Await(bulk->Add({PutOp("a", "table", kObjects)})));
  harness_->SetFull(true);
  const Status finished = harness_->Await(bulk->Finish());
  ASSERT_FALSE(finished);
  EXPECT_EQ(finished.error().code, Errc::kReadOnly);
  EXPECT_EQ(Read(kObjects, "a"), std::nullopt);
  harness_->SetFull(false);
}

Async<> SyncAndCount(Storage* storage, WriteSequence sequence, int* done) {
  EXPECT_TRUE((co_await storage->Sync(sequence)).has_value());
  ++*done;
}

TEST_P(StorageContract, SyncResumesAllWaiting) {
  int done = 0;
  WriteSequence last = 0;
  for (int i = 0; i < 20; ++i) {
    last = Write({PutOp(std::to_string(i), "x")});
    harness_->scope(0).Spawn(SyncAndCount(&storage(), last, &done));
  }
  harness_->RunUntil([&done] { return done == 20; });
  harness_->CrashAndReopen();
  EXPECT_EQ(Scan(kMeta, "", "").size(), 20u);
}

TEST_P(StorageContract, PrefixOfUnsyncedWritesSurvivesACrash) {
  for (int round = 0; round < 10; ++round) {
    WriteSequence synced = 0;
    for (int i = 0; i < 20; ++i) {
      const Bytes value = std::to_string(round * 100 + i);
      const WriteSequence written = Write({PutOp("log", value), PutOp("copy", value), PutOp(Bytes(1, 'a' + i), value)});
      if (i == 7) synced = written;
    }
    Sync(synced);
    harness_->CrashAndReopen();
    const auto log = Read(kMeta, "log");
    ASSERT_TRUE(log.has_value());
    EXPECT_EQ(Read(kMeta, "copy"), log);
    const int last = std::stoi(*log) - round * 100;
    ASSERT_GE(last, 7);
    for (int i = 0; i < 20; ++i) {
      const auto value = Read(kMeta, Bytes(1, 'a' + i));
      EXPECT_EQ(value == std::to_string(round * 100 + i), i <= last) << i << " of " << last;
    }
  }
}

TEST_P(StorageContract, StoresLargeValues) {
  const Bytes big(5 << 20, 'v');
  const WriteSequence written = Write({PutOp("big", big)});
  EXPECT_EQ(Read(kMeta, "big"), big);
  Sync(written);
  harness_->CrashAndReopen();
  EXPECT_EQ(Read(kMeta, "big"), big);
}

TEST_P(StorageContract, StoresEmptyValues) {
  Write({PutOp("key", "")});
  EXPECT_EQ(Read(kMeta, "key"), "");
}

TEST_P(StorageContract, FullDiskRejectsWritesAndServesReads) {
  Write({PutOp("before", "1")});
  harness_->SetFull(true);
  for (int i = 0; i < 3; ++i) {
    const auto refused = harness_->Await(storage().Write({PutOp("during", "2")}));
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, Errc::kReadOnly);
  }
  EXPECT_EQ(Read(kMeta, "before"), "1");
  EXPECT_EQ(Read(kMeta, "during"), std::nullopt);
  harness_->SetFull(false);
  // The engine checks for free space periodically.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (!harness_->Await(storage().Write({PutOp("after", "3")}))) {
    ASSERT_LT(std::chrono::steady_clock::now(), deadline);
    std::this_thread::yield();
  }
  Sync(Write({PutOp("last", "4")}));
  harness_->CrashAndReopen();
  EXPECT_EQ(Read(kMeta, "before"), "1");
  EXPECT_EQ(Read(kMeta, "after"), "3");
}

TEST_P(StorageContract, PendingSyncCompletesAfterAFullDisk) {
  const WriteSequence written = Write({PutOp("key", "1")});
  harness_->SetFull(true);
  EXPECT_FALSE(harness_->Await(storage().Write({PutOp("during", "2")})));
  int done = 0;
  harness_->scope(0).Spawn(SyncAndCount(&storage(), written, &done));
  harness_->SetFull(false);
  harness_->RunUntil([&done] { return done == 1; });
  harness_->CrashAndReopen();
  EXPECT_EQ(Read(kMeta, "key"), "1");
}

TEST_P(StorageContract, FailedReadIsNeverNotFound) {
  Write({PutOp("key", "1")});
  harness_->FailReads(true);
  const auto got = harness_->Await(storage().Get(kMeta, "key"));
  ASSERT_FALSE(got.has_value());
  EXPECT_EQ(got.error().code, Errc::kStorage);
  const auto scanned = harness_->Await(storage().Scan(kMeta, "", "", 10, 1000));
  ASSERT_FALSE(scanned.has_value());
  EXPECT_EQ(scanned.error().code, Errc::kStorage);
  harness_->FailReads(false);
  EXPECT_EQ(Read(kMeta, "key"), "1");
}

TEST_P(StorageContract, BadSectorIsDamageThatARestartRemoves) {
  constexpr int kKeys = 300;
  const auto key = [](int number) { return "k" + std::to_string(1000 + number); };
  Rng rng(1);
  for (const ColumnFamily family :
       {ColumnFamily::kObjects, ColumnFamily::kHints, ColumnFamily::kElements, ColumnFamily::kNames}) {
    SCOPED_TRACE(static_cast<int>(family));
    harness_ = GetParam()();
    WriteOps ops;
    for (int i = 0; i < kKeys; ++i) {
      Bytes incompressible(1000, '\0');
      for (char& byte : incompressible) byte = static_cast<char>(rng.Below(256));
      ops.push_back(PutOp(key(i), std::move(incompressible), family));
    }
    Sync(Write(std::move(ops)));
    harness_->SpoilFirst(family);
    const auto got = harness_->Await(storage().Get(family, key(0)));
    ASSERT_FALSE(got.has_value());
    EXPECT_EQ(got.error().code, Errc::kCorrupt) << got.error().message;
    const auto scanned = harness_->Await(storage().Scan(family, "", "", 2, 1 << 20));
    ASSERT_FALSE(scanned.has_value());
    EXPECT_EQ(scanned.error().code, Errc::kCorrupt) << scanned.error().message;
    EXPECT_NE(Read(family, key(kKeys - 1)), std::nullopt);

    harness_->CrashAndReopen();
    EXPECT_EQ(Read(family, key(0)), std::nullopt);
    EXPECT_NE(Read(family, key(kKeys - 1)), std::nullopt);
    EXPECT_GT(Scan(family, "", "").size(), kKeys / 2U);
    EXPECT_NE(Read(kMeta, kSstFilesDroppedKey), std::nullopt);
  }
}

// The readable keys of a ring position do not show that others are lost.
TEST_P(StorageContract, DropsTheFirstRecordOfAPositionThatLacksOthers) {
  constexpr ColumnFamily kElements = ColumnFamily::kElements;
  const Bytes one(16, '1'), two(16, '2');
  Rng rng(1);
  for (const Bytes& position : {one, two}) {
    WriteOps ops{PutOp(position + '\0', "head", kElements)};
    for (int i = 0; i < 300; ++i) {
      Bytes incompressible(1000, '\0');
      for (char& byte : incompressible) byte = static_cast<char>(rng.Below(256));
      ops.push_back(PutOp(position + '\1' + std::to_string(1000 + i), std::move(incompressible), kElements));
    }
    Sync(Write(std::move(ops)));
  }
  harness_->SpoilFirst(kElements);
  Sync(Write({PutOp(one + '\0', "newer head", kElements), PutOp(two + '\0', "newer head", kElements)}));
  EXPECT_FALSE(harness_
                   ->Await(storage().Get(kElements, one + "\1"
                                                          "1000"))
                   .has_value());
  harness_->CrashAndReopen();
  EXPECT_EQ(Read(kElements, one + "\1"
                                  "1000"),
            std::nullopt);
  EXPECT_NE(Read(kElements, one + "\1"
                                  "1299"),
            std::nullopt);
  EXPECT_EQ(Read(kElements, one + '\0'), std::nullopt);
  EXPECT_EQ(Read(kElements, two + '\0'), "newer head");
}

// Counts live instances.
struct Probe {
  static inline int live = 0;
  Probe() { ++live; }
  Probe(const Probe&) = delete;
  ~Probe() { --live; }
};

Async<> WriteForever(Storage* storage, int* rounds) {
  const Probe local;
  for (;; ++*rounds) {
    const auto written = co_await storage->Write({PutOp("key", std::to_string(*rounds))});
    (void)co_await storage->Sync(written.value());
    (void)co_await storage->Get(kMeta, "key");
    (void)co_await storage->Scan(kMeta, "", "", 10, 1000);
  }
}

TEST_P(StorageContract, KilledScopeIsNotCalledBack) {
  int rounds = 0;
  for (int i = 0; i < 7; ++i) harness_->scope(0).Spawn(WriteForever(&storage(), &rounds));
  harness_->RunUntil([&rounds] { return rounds >= 10; });
  EXPECT_EQ(Probe::live, 7);
  harness_->CrashAndReopen();
  EXPECT_EQ(Probe::live, 0);
  const int at_crash = rounds;
  Write({PutOp("after", "crash")});
  EXPECT_EQ(rounds, at_crash);
  EXPECT_EQ(Read(kMeta, "after"), "crash");
}

}  // namespace
}  // namespace dynamo

// The store on a disk that fails, fills up or returns wrong data.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/convenience.h>
#include <sys/stat.h>

#include <chrono>
#include <filesystem>
#include <functional>
#include <future>
#include <string>
#include <thread>

#include "tests/contract/rocksdb_faulty_disk.h"
#include "tests/unit/adapter/rocksdb/rocksdb_fixture.h"

namespace dynamo {
namespace {

using ::testing::HasSubstr;

class RocksdbFault : public ::testing::Test {
 protected:
  RocksdbFault() : disk_(std::make_shared<FaultyDisk>()), env_(rocksdb::NewCompositeEnv(disk_)), fixture_(env_.get()) {}
  void SetUp() override { ASSERT_TRUE(fixture_.Open()); }

  uint64_t reserve() { return fixture_.store().settings().syncer.free_bytes_min; }
  TestShard& shard() { return fixture_.shard(); }
  Result<WriteSequence> Put(Bytes key, Bytes value) { return shard().Put(ColumnFamily::kObjects, key, value); }
  std::string Read(Bytes key) { return Text(shard().Get(ColumnFamily::kObjects, key)); }
  // Waits for a state that RocksDB's own threads reach.
  void Await(const std::function<bool()>& holds) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    while (!holds()) {
      ASSERT_LT(std::chrono::steady_clock::now(), deadline);
      shard().Settle();
      std::this_thread::yield();
    }
  }
  void FlipBitsInTables() {
    for (const std::string& table : FilesIn(fixture_.directory().path(), ".sst")) {
      std::string bytes = ReadFile(table);
      for (size_t i = 0; i < bytes.size() / 2; i += 16) bytes[i] ^= 1;
      WriteFile(table, bytes);
    }
  }

  std::shared_ptr<FaultyDisk> disk_;
  std::unique_ptr<rocksdb::Env> env_;
  StoreFixture fixture_;
};

TEST_F(RocksdbFault, FailedSyncStopsTheProcessWithoutAnswers) {
  const WriteSequence sequence = Put("k", "v").value();
  disk_->fail_syncs = true;
  bool synced = false;
  shard().scope().Spawn(SyncInto(&shard().storage(), sequence, &synced));
  Await([&] { return !fixture_.stopped().empty(); });
  EXPECT_THAT(fixture_.stopped(), HasSubstr("injected sync failure"));
  EXPECT_EQ(GaugeValue(fixture_.metrics(), "dynamo_storage_failed"), 1);

  // A second sync would succeed although data was lost.
  disk_->fail_syncs = false;
  const int syncs = disk_->syncs;
  EXPECT_FALSE(Put("k", "w").has_value());
  shard().Settle();
  EXPECT_FALSE(synced);
  EXPECT_EQ(disk_->syncs, syncs);
}

TEST_F(RocksdbFault, FailedTableSyncStopsTheProcess) {
  ASSERT_TRUE(Put("k", "v"));
  disk_->fail_syncs = true;
  rocksdb::FlushOptions options;
  EXPECT_FALSE(fixture_.store().db().Flush(options, fixture_.store().family(ColumnFamily::kObjects)).ok());
  EXPECT_FALSE(fixture_.stopped().empty());
}

TEST_F(RocksdbFault, FailedDirectorySyncStopsTheProcess) {
  ASSERT_TRUE(Put("k", "v"));
  disk_->fail_directory_syncs = true;
  rocksdb::FlushOptions options;
  EXPECT_FALSE(fixture_.store().db().Flush(options, fixture_.store().family(ColumnFamily::kObjects)).ok());
  Await([&] { return !fixture_.stopped().empty(); });
}

TEST_F(RocksdbFault, FailedLogWriteStopsTheProcess) {
  disk_->fail_appends = true;
  const Result<WriteSequence> written = Put("k", "v");
  ASSERT_FALSE(written.has_value());
  EXPECT_EQ(written.error().code, Errc::kStorage);
  EXPECT_FALSE(fixture_.stopped().empty());
}

class RocksdbFull : public RocksdbFault, public ::testing::WithParamInterface<const char*> {
 protected:
  RocksdbFull() { disk_->quota = GetParam() == std::string("quota"); }
};
INSTANTIATE_TEST_SUITE_P(Of, RocksdbFull, ::testing::Values("disk", "quota"),
                         [](const auto& row) { return std::string(row.param); });

TEST_P(RocksdbFull, MakesTheStoreReadOnlyUntilSpaceIsFree) {
  ASSERT_TRUE(Put("before", "v"));
  disk_->full = true;
  for (int attempt = 0; attempt < 3; ++attempt) {
    const Result<WriteSequence> refused = Put("during", "v");
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, Errc::kReadOnly) << refused.error().message;
  }
  EXPECT_EQ(GaugeValue(fixture_.metrics(), "dynamo_storage_read_only"), 1);
  EXPECT_EQ(Read("before"), "v");
  EXPECT_EQ(fixture_.stopped(), "");

  disk_->full = false;
  Await([&] { return Put("after", "v").has_value(); });
  EXPECT_EQ(GaugeValue(fixture_.metrics(), "dynamo_storage_read_only"), 0);
  EXPECT_EQ(Read("before"), "v");
  EXPECT_EQ(Read("after"), "v");
  EXPECT_TRUE(shard().Run(shard().storage().Sync(Put("last", "v").value())));
  ASSERT_TRUE(fixture_.Open());
  EXPECT_EQ(Read("before"), "v");
  EXPECT_EQ(Read("after"), "v");
  EXPECT_EQ(fixture_.stopped(), "");
}

// Blocks one of RocksDB's threads until released.
struct Occupied {
  std::promise<void> release;
  static void Wait(void* occupied) { static_cast<Occupied*>(occupied)->release.get_future().wait(); }
};

Async<> WriteLarge(Storage* storage, Bytes key, int* written) {
  WriteOps ops;
  ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kObjects, std::move(key), Bytes(200'000, 'v')});
  const auto done = co_await storage->Write(std::move(ops));
  if (done) ++*written;
}

TEST_F(RocksdbFault, BlockedWritesDoNotDelayReads) {
  ASSERT_TRUE(Put("before", "v"));
  rocksdb::DB& db = fixture_.store().db();
  Occupied flushing;
  db.GetEnv()->Schedule(&Occupied::Wait, &flushing, rocksdb::Env::HIGH);
  int begun = 0, written = 0;
  const auto write = [&] {
    shard().scope().Spawn(WriteLarge(&shard().storage(), "k" + std::to_string(begun++), &written));
    shard().Settle();
  };
  while (begun == written && begun < 100) write();
  ASSERT_LT(written, begun) << "the write buffers are unlimited";
  write();
  EXPECT_EQ(Read("before"), "v");
  flushing.release.set_value();
  Await([&] { return written == begun; });
  EXPECT_EQ(Read("k" + std::to_string(begun - 1)), Bytes(200'000, 'v'));
}

TEST_F(RocksdbFault, BlockedLargeWritesLeaveRoomForSmallOnes) {
  Occupied flushing;
  fixture_.store().db().GetEnv()->Schedule(&Occupied::Wait, &flushing, rocksdb::Env::HIGH);
  int written = 0;
  for (int i = 0; i < 100; ++i) {
    shard().scope().Spawn(WriteLarge(&shard().storage(), "k" + std::to_string(i), &written));
    shard().Settle();
  }
  EXPECT_EQ(Put("large", Bytes(200'000, 'v')).error().code, Errc::kOverloaded);
  // The small write is queued before the flush can end.
  asio::post(shard().io(), [&] { asio::post(shard().io(), [&] { flushing.release.set_value(); }); });
  EXPECT_TRUE(Put("small", "v"));
}

TEST_F(RocksdbFault, AbandonedFlushDoesNotBlockTheStore) {
  fixture_.settings().syncer.recovery_interval = std::chrono::milliseconds(10);
  fixture_.settings().syncer.recovery_max = std::chrono::seconds(3);
  ASSERT_TRUE(fixture_.Open());
  ASSERT_TRUE(Put("k", "v"));
  rocksdb::DB& db = fixture_.store().db();
  Occupied flushing;
  db.GetEnv()->Schedule(&Occupied::Wait, &flushing, rocksdb::Env::HIGH);
  rocksdb::FlushOptions soon;
  soon.wait = false;
  ASSERT_TRUE(db.Flush(soon, fixture_.store().family(ColumnFamily::kObjects)).ok());
  disk_->full = true;
  ASSERT_FALSE(Put("during", "v").has_value());
  flushing.release.set_value();
  Await([&db] {
    uint64_t failed = 0;
    return db.GetIntProperty(rocksdb::DB::Properties::kBackgroundErrors, &failed) && failed > 0;
  });
  disk_->full = false;
  Await([&] { return !fixture_.stopped().empty() || Put("after", "v").has_value(); });
  if (!fixture_.stopped().empty()) {
    EXPECT_THAT(fixture_.stopped(), HasSubstr("does not resume"));
    rocksdb::CancelAllBackgroundWork(&db);  // Otherwise closing the store would block; a real process has been stopped.
  }
  ASSERT_TRUE(fixture_.Open());
  EXPECT_EQ(Read("k"), "v");
  EXPECT_TRUE(Put("after", "v").has_value());
}

TEST_F(RocksdbFault, PendingSyncCompletesAfterAFullDisk) {
  const WriteSequence sequence = Put("k", "v").value();
  disk_->full = true;
  ASSERT_FALSE(Put("during", "v").has_value());
  bool synced = false;
  shard().scope().Spawn(SyncInto(&shard().storage(), sequence, &synced));
  shard().Settle();
  EXPECT_FALSE(synced);
  disk_->full = false;
  Await([&] { return synced; });
  EXPECT_EQ(fixture_.stopped(), "");

  disk_->Freeze();
  fixture_.Close();
  Rng rng(1);
  disk_->LosePower(&rng);
  ASSERT_TRUE(fixture_.Open());
  EXPECT_EQ(Read("k"), "v");
}

TEST_F(RocksdbFault, RefusesWritesWhileASyncDoesNotEnd) {
  fixture_.Close();
  fixture_.settings().syncer.stall_after = std::chrono::milliseconds(100);
  fixture_.settings().syncer.interval = std::chrono::milliseconds(1);
  ASSERT_TRUE(fixture_.Open());
  disk_->stall_syncs = true;
  Await([&] { return !Put("k", "v").has_value(); });
  EXPECT_TRUE(shard().storage().refuses_writes());
  Await([&] { return GaugeValue(fixture_.metrics(), "dynamo_storage_failed") == 1; });
  disk_->stall_syncs = false;
  disk_->stall_syncs.notify_all();
  Await([&] { return Put("k", "v").has_value() && GaugeValue(fixture_.metrics(), "dynamo_storage_failed") == 0; });
  EXPECT_EQ(fixture_.stopped(), "");
}

TEST_F(RocksdbFault, TriesTheDiskWhileIdle) {
  fixture_.Close();
  fixture_.settings().syncer.stall_after = std::chrono::milliseconds(100);
  fixture_.settings().syncer.idle_check_interval = std::chrono::milliseconds(10);
  ASSERT_TRUE(fixture_.Open());
  const std::string file = fixture_.directory().path() + "/SYNCED";
  const auto opened = std::filesystem::last_write_time(file);
  Await([&] { return std::filesystem::last_write_time(file) > opened; });
}

TEST_F(RocksdbFault, ReservesSpaceForFlushes) {
  const uint64_t least = reserve();
  disk_->free_bytes = least - 1;
  ASSERT_TRUE(shard().Run(shard().storage().Sync(Put("k", "v").value())));
  Await([&] { return !Put("k", "v").has_value(); });
  EXPECT_EQ(Put("k", "v").error().code, Errc::kReadOnly);
  // Otherwise no node could be added to a cluster that is nearly full.
  EXPECT_TRUE(shard().Put(ColumnFamily::kMeta, "ring", "v"));
  EXPECT_TRUE(shard().Run(shard().storage().Sync(shard().Delete(ColumnFamily::kObjects, "k").value())));
  // Writable only with clearly more space, so that the state does not flap.
  disk_->free_bytes = least + 1;
  const int checks = disk_->space_checks;
  Await([&] { return disk_->space_checks >= checks + 3; });
  EXPECT_EQ(Put("k", "v").error().code, Errc::kReadOnly);
  disk_->free_bytes = 2 * least;
  Await([&] { return Put("k", "v").has_value(); });
  EXPECT_EQ(fixture_.stopped(), "");
}

TEST_F(RocksdbFault, LogTakesNoSpaceAheadOfItsWrites) {
  ASSERT_TRUE(shard().Run(shard().storage().Sync(Put("k", "v").value())));
  struct stat log = {};
  ASSERT_EQ(::stat(FilesIn(fixture_.directory().path(), ".log").at(0).c_str(), &log), 0);
  EXPECT_LE(log.st_blocks * S_BLKSIZE, log.st_size + log.st_blksize);
}

TEST_F(RocksdbFault, NoticesAFullDiskWithoutAWrite) {
  fixture_.Close();
  fixture_.settings().syncer.idle_check_interval = std::chrono::milliseconds(10);
  ASSERT_TRUE(fixture_.Open());
  const int checks = disk_->space_checks;
  Await([&] { return disk_->space_checks >= checks + 2; });
  disk_->free_bytes = 1;
  Await([&] { return shard().storage().disk_full(); });
  EXPECT_EQ(GaugeValue(fixture_.metrics(), "dynamo_storage_free_bytes"), 1);
}

TEST_F(RocksdbFault, NearlyFullDiskAcceptsDeletes) {
  const uint64_t least = reserve();
  Write erase;
  erase.actor = {1};
  erase.tombstone = true;
  const Bytes tombstone = EncodeObject(ApplyWrite({}, {}, std::move(erase)));
  disk_->free_bytes = least - 1;
  ASSERT_TRUE(shard().Run(shard().storage().Sync(Put("k", "v").value())));
  Await([&] { return !Put("k", EncodedSibling(1, 1, "v")).has_value(); });
  EXPECT_TRUE(Put("k", tombstone).has_value());
  EXPECT_TRUE(shard().Put(ColumnFamily::kHints, "k", tombstone));
  EXPECT_EQ(shard().storage().reserve_level(), ReserveLevel::kAmple);
  disk_->free_bytes = least / 2;
  Await([&] { return shard().storage().reserve_level() == ReserveLevel::kLow; });
  EXPECT_TRUE(Put("k", tombstone).has_value());
  disk_->free_bytes = least / 4;
  Await([&] { return !Put("k", tombstone).has_value(); });
  EXPECT_EQ(Put("k", tombstone).error().code, Errc::kReadOnly);
  EXPECT_TRUE(shard().Delete(ColumnFamily::kObjects, "k").has_value());
}

TEST_P(RocksdbFull, DuringAFlushDoesNotStopTheProcess) {
  ASSERT_TRUE(Put("k", std::string(100'000, 'v')));
  disk_->full = true;
  rocksdb::FlushOptions options;
  EXPECT_FALSE(fixture_.store().db().Flush(options, fixture_.store().family(ColumnFamily::kObjects)).ok());
  EXPECT_EQ(Put("k2", "v").error().code, Errc::kReadOnly);
  EXPECT_EQ(Read("k"), std::string(100'000, 'v'));
  disk_->full = false;
  Await([&] { return Put("k2", "v").has_value(); });
  EXPECT_EQ(fixture_.stopped(), "");
}

TEST_P(RocksdbFull, DuringACompactionStillStoresVotes) {
  for (const char* value : {"old", "new"}) {
    ASSERT_TRUE(Put("a", value) && Put("z", value));
    fixture_.Flush();
  }
  rocksdb::DB& db = fixture_.store().db();
  rocksdb::ColumnFamilyHandle* const objects = fixture_.store().family(ColumnFamily::kObjects);
  disk_->free_bytes = 1;
  disk_->full_for_tables = true;
  ASSERT_FALSE(db.CompactRange({}, objects, nullptr, nullptr).ok());
  EXPECT_EQ(Put("k", "v").error().code, Errc::kReadOnly);
  const Result<WriteSequence> vote = shard().Put(ColumnFamily::kMeta, "promise", "v");
  ASSERT_TRUE(vote) << vote.error().message;
  EXPECT_TRUE(shard().Run(shard().storage().Sync(*vote)));
  Await([&] { return db.GetOptions(objects).disable_auto_compactions; });

  disk_->full_for_tables = false;
  disk_->free_bytes = uint64_t{1} << 40;
  Await([&] { return Put("k", "v").has_value() && !db.GetOptions(objects).disable_auto_compactions; });
  EXPECT_EQ(fixture_.stopped(), "");
}

TEST_F(RocksdbFault, StoresVotesAgainOnceAFlushFits) {
  ASSERT_TRUE(Put("k", "v"));
  disk_->free_bytes = reserve() / 5;
  disk_->full = true;
  ASSERT_FALSE(Put("during", "v"));
  disk_->full = false;
  Await([&] { return shard().Put(ColumnFamily::kMeta, "promise", "v").has_value(); });
  EXPECT_EQ(Put("k", "w").error().code, Errc::kReadOnly);
  EXPECT_EQ(Read("k"), "v");
}

TEST_F(RocksdbFault, RecoversAfterAPrematureMarkResumed) {
  ASSERT_TRUE(Put("k", "v"));
  disk_->full = true;
  rocksdb::FlushOptions options;
  ASSERT_FALSE(fixture_.store().db().Flush(options, fixture_.store().family(ColumnFamily::kObjects)).ok());
  fixture_.store().health().MarkResumed();
  disk_->full = false;
  Await([&] { return Put("k", "v").has_value(); });
  EXPECT_EQ(fixture_.stopped(), "");
}

TEST_F(RocksdbFault, FailedReadIsNeverNotFound) {
  ASSERT_TRUE(Put("k", "v"));
  fixture_.Flush();
  disk_->fail_reads = true;
  EXPECT_EQ(Read("k"), "<storage>");
  const auto scanned = shard().Run(shard().storage().Scan(ColumnFamily::kObjects, "", "", 10, 1000));
  ASSERT_FALSE(scanned.has_value());
  EXPECT_EQ(scanned.error().code, Errc::kStorage);
  EXPECT_EQ(fixture_.stopped(), "");
  disk_->fail_reads = false;
  EXPECT_EQ(Read("k"), "v");
}

TEST_F(RocksdbFault, FlippedBitsAreNeverNotFound) {
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(Put("k" + std::to_string(1000 + i), std::string(1000, 'v')));
  fixture_.Flush();
  FlipBitsInTables();
  EXPECT_EQ(Read("k1000"), "<corrupt>");
  EXPECT_EQ(Read("k1010"), "<corrupt>");
  const auto scanned = shard().Run(shard().storage().Scan(ColumnFamily::kObjects, "", "", 10, 1 << 20));
  ASSERT_FALSE(scanned.has_value());
  EXPECT_EQ(scanned.error().code, Errc::kCorrupt);
  EXPECT_EQ(fixture_.stopped(), "");
}

TEST_F(RocksdbFault, SyncsTheLogPeriodically) {
  fixture_.settings().syncer.interval = std::chrono::milliseconds(5);
  ASSERT_TRUE(fixture_.Open());
  ASSERT_TRUE(Put("k", "v"));
  Histogram& latency = fixture_.metrics().histogram("dynamo_storage_sync_seconds", "");
  Await([&] { return latency.count() == 1; });
  ASSERT_TRUE(Put("k", "w"));
  Await([&] { return latency.count() == 2; });
  disk_->Freeze();
  fixture_.Close();
  Rng rng(1);
  disk_->LosePower(&rng);
  ASSERT_TRUE(fixture_.Open());
  EXPECT_EQ(Read("k"), "w");
}

TEST_F(RocksdbFault, PowerLossLosesOnlyUnsyncedWrites) {
  Rng rng(7);
  bool lost_some = false;
  for (int round = 0; round < 10; ++round) {
    const Bytes synced = "synced" + std::to_string(round), loose = "loose" + std::to_string(round);
    ASSERT_TRUE(shard().Run(shard().storage().Sync(Put(synced, "v").value())));
    ASSERT_TRUE(Put(loose, "v"));
    disk_->Freeze();
    fixture_.Close();
    disk_->LosePower(&rng);
    ASSERT_TRUE(fixture_.Open());
    EXPECT_EQ(Read(synced), "v");
    lost_some |= Read(loose) == "<none>";
  }
  EXPECT_TRUE(lost_some);
}

// RocksDB links a table into its directory with each attempt to take it over.
class DiskThatReportsLinks : public FaultyDisk {
 public:
  IOStatus LinkFile(const std::string& from, const std::string& to, const rocksdb::IOOptions& options,
                    rocksdb::IODebugContext* debug) override {
    if (on_link) on_link();
    return FaultyDisk::LinkFile(from, to, options, debug);
  }

  std::function<void()> on_link;
};

TEST(RocksdbBulkWrite, DoesNotStopWritersForAFlushWhileNamesAreAdded) {
  constexpr ColumnFamily kObjects = ColumnFamily::kObjects, kNames = ColumnFamily::kNames;
  const auto disk = std::make_shared<DiskThatReportsLinks>();
  const std::unique_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(disk);
  StoreFixture fixture(env.get());
  ASSERT_TRUE(fixture.Open());
  ASSERT_TRUE(fixture.shard().Put(kNames, "gone", "name"));
  rocksdb::DB& db = fixture.store().db();
  rocksdb::ColumnFamilyHandle* const names = fixture.store().family(kNames);
  disk->on_link = [&] { EXPECT_TRUE(db.Put({}, names, Bytes(kNamesPrefix) + "m", "name").ok()); };
  std::unique_ptr<BulkWrite> bulk = fixture.shard().storage().NewBulkWrite();
  ASSERT_TRUE(fixture.shard().Run(bulk->Add({{WriteOp::Kind::kPut, kObjects, "a", "object"},
                                             {WriteOp::Kind::kPut, kNames, "a", "name"},
                                             {WriteOp::Kind::kDelete, kNames, "gone", {}},
                                             {WriteOp::Kind::kPut, kNames, "z", "name"}})));
  ASSERT_TRUE(fixture.shard().Run(bulk->Finish()));
  bulk.reset();
  disk->on_link = nullptr;
  // Only a flush that stops all writers can follow the last link.
  uint64_t in_memory = 0;
  ASSERT_TRUE(db.GetIntProperty(names, rocksdb::DB::Properties::kNumEntriesActiveMemTable, &in_memory));
  EXPECT_GT(in_memory, 0u);

  disk->Freeze();
  fixture.Close();
  Rng rng(1);
  disk->LosePower(&rng);
  ASSERT_TRUE(fixture.Open());
  EXPECT_EQ(Text(fixture.shard().Get(kObjects, "a")), "object");
  EXPECT_EQ(Text(fixture.shard().Get(kNames, "z")), "name");
  EXPECT_EQ(Text(fixture.shard().Get(kNames, "gone")), "<none>");
}

}  // namespace
}  // namespace dynamo

// Background work costs what has changed, whatever the size of the store.

#include "node/service/replica/batched_merge.h"
#include "tests/sim/scenarios/consistent/consistent_cluster.h"

// Of jemalloc, which the builds with sanitizers lack.
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old, size_t* old_size, void* value, size_t size);

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

// As if clients had written these keys long ago.
void FillStores(TestCluster& cluster, int keys, size_t bytes) {
  Must(cluster.Put(0, kKey, std::string(bytes, 'v'), {}, kByAll));
  const Bytes object = *cluster.StoredAt(0, kKey);
  constexpr int kKeysAtOnce = 100;
  for (int first = 0; first < keys; first += kKeysAtOnce) {
    std::vector<SentObject> objects;
    for (int i = first; i < first + kKeysAtOnce; ++i)
      objects.push_back({PlaceOnRing(NumberedKey(i), *cluster.NewestTopology()), object});
    for (size_t node = 0; node < cluster.size(); ++node) {
      for (const Status& stored : cluster.world().Await(cluster.node(node).scope(0),
                                                        MergeInBatches(&ShardOf(cluster, node).context(), objects)))
        Must(stored);
    }
    cluster.RunFor(1s);
  }
}

uint64_t BytesRead(TestCluster& cluster) {
  uint64_t bytes = 0;
  for (size_t node = 0; node < cluster.size(); ++node) bytes += cluster.node(node).disk().read_bytes();
  return bytes;
}

bool StoresAreEqual(TestCluster& cluster) {
  const auto objects = [&cluster](size_t node) -> auto& {
    return cluster.node(node).disk().applied(ColumnFamily::kObjects);
  };
  return objects(0) == objects(1) && objects(0) == objects(2);
}

struct Cost {
  uint64_t bytes_read = 0, messages = 0, heap_growth = 0;
};

void ResetHeapPeak() {
  if (mallctl != nullptr) mallctl("thread.peak.reset", nullptr, nullptr, nullptr, 0);
}

// The crash of a simulated disk copies all that the disk has.
void CrashNodes(TestCluster& cluster, const std::vector<size_t>& nodes) {
  for (const size_t node : nodes) cluster.node(node).Crash();
  ResetHeapPeak();
}

// Of the event and the two minutes after it, in the whole cluster.
Cost CostOf(TestCluster& cluster, const std::function<void()>& event) {
  const Cost before{BytesRead(cluster), cluster.network().counts().messages};
  uint64_t peak = 0;
  size_t size = sizeof(peak);
  ResetHeapPeak();
  event();
  cluster.RunFor(2min);
  EXPECT_TRUE(mallctl == nullptr || mallctl("thread.peak.read", &peak, &size, nullptr, 0) == 0);
  EXPECT_TRUE(StoresAreEqual(cluster));
  return {BytesRead(cluster) - before.bytes_read, cluster.network().counts().messages - before.messages, peak};
}

std::map<std::string, Cost> CostsWith(int stored_keys) {
  constexpr int kChanges = 300;
  SimClusterConfig config = Nodes(3);
  config.partitions = 8;
  config.service.hint_bytes_max = 0;
  config.service.vclock_cache_entries = 0;
  config.service.reap_interval = 20s;
  config.service.reap_age_min = 0s;
  config.runs_other_releases = false;
  ConsistentCluster cluster(config);
  FillStores(cluster, stored_keys, 100);
  cluster.RunFor(5min);
  const auto write = [&cluster](int first) {
    for (int i = first; i < first + kChanges; ++i) {
      Must(cluster.Replace(0, NumberedKey(i), "new"));
      if (i % 10 == 0) Must(cluster.Put(0, Seat(static_cast<size_t>(i)), "taken"));
    }
  };
  std::map<std::string, Cost> costs;
  costs["rest"] = CostOf(cluster, [] {});
  costs["writes"] = CostOf(cluster, [&] { write(0); });
  costs["deletes"] = CostOf(cluster, [&] {
    for (int i = 0; i < kChanges; ++i) Must(cluster.Delete(0, NumberedKey(i)));
  });
  EXPECT_EQ(cluster.Copies(NumberedKey(0)), 0u);
  costs["missed writes"] = CostOf(cluster, [&] {
    CrashNodes(cluster, {2});
    write(kChanges);
    cluster.StartAll();
  });
  costs["crash"] = CostOf(cluster, [&] {
    write(2 * kChanges);
    CrashNodes(cluster, {0, 1, 2});
    cluster.StartAll();
  });
  costs["types of another N"] = CostOf(cluster, [&] {
    for (const uint32_t n_val : {1, 2})
      Must(CreateType(&cluster, {"copies" + std::to_string(n_val), {.n_val = n_val}}));
  });
  costs["allow_mult"] = CostOf(cluster, [&] {
    BucketPropertiesChange change;
    change.allow_mult = true;
    Must(cluster.Await(cluster.node(0).service().requests(0).SetProperties("default", "empty", change)));
  });
  costs["start"] = CostOf(cluster, [&] {
    CrashNodes(cluster, {1});
    cluster.StartAll();
  });
  return costs;
}

TEST(StoreSize, TenTimesTheKeysCostNoMore) {
  // Less than a tenth of what the larger store holds.
  constexpr uint64_t kHeapNoise = 256u << 10;
  const std::map<std::string, Cost> small = CostsWith(3'000), large = CostsWith(30'000);
  for (const auto& [job, cost] : large) {
    const Cost& base = small.at(job);
    fmt::print("{}: bytes read {} and {}, messages {} and {}, heap growth {} and {}\n", job, base.bytes_read,
               cost.bytes_read, base.messages, cost.messages, base.heap_growth, cost.heap_growth);
    EXPECT_LE(2 * cost.bytes_read, 3 * base.bytes_read) << job;
    EXPECT_LE(2 * cost.messages, 3 * base.messages) << job;
    EXPECT_TRUE(mallctl == nullptr || base.heap_growth > 0) << job;
    EXPECT_LE(2 * cost.heap_growth, 3 * std::max(base.heap_growth, kHeapNoise)) << job;
  }
  EXPECT_EQ(large.at("rest").bytes_read, 0u);
}

// Each simulated object stands for 100,000 objects, so the rates and the limits in bytes shrink by that factor. A node
// then holds 1 TB, of which a day changes a fifth.
TEST(StoreSize, ANodeOfATerabyteCatchesUpWithADayWhileWritesGoOn) {
  constexpr uint64_t kFactor = 100'000, kShards = 8;
  constexpr int kKeys = 10'000, kWritesPerDay = 2'000;
  constexpr size_t kValueBytes = 1000;
  SimClusterConfig config = Nodes(3);
  config.service.hint_bytes_max = 0;
  config.runs_other_releases = false;
  config.service.anti_entropy_bytes_max /= kFactor;
  config.service.background_page_bytes /= kFactor;
  config.service.journal_bytes_min /= kFactor;
  config.service.anti_entropy_bytes_per_second = kShards * config.service.anti_entropy_bytes_per_second / kFactor;
  TestCluster cluster(config);
  cluster.RunFor(1min);
  FillStores(cluster, kKeys, kValueBytes);
  cluster.RunFor(1h);
  cluster.Crash({2});
  const auto write = [&cluster](int number) {
    Must(cluster.Replace(0, NumberedKey(number), std::string(kValueBytes, 'n')));
  };
  for (int i = 0; i < kWritesPerDay; ++i) write(i);
  cluster.RunFor(5min);
  const TimePoint returned = cluster.now();
  const uint64_t read_before = cluster.node(2).disk().read_bytes();
  cluster.StartAll();
  for (int i = kWritesPerDay; !StoresAreEqual(cluster) && cluster.now() < returned + 4h; ++i) {
    write(i);
    cluster.RunFor(Duration(24h) / kWritesPerDay);
  }
  const uint64_t read = cluster.node(2).disk().read_bytes() - read_before;
  fmt::print("current after {} minutes, having read {:.1f} times what was missed\n", (cluster.now() - returned) / 1min,
             static_cast<double>(read) / (kWritesPerDay * kValueBytes));
  EXPECT_TRUE(StoresAreEqual(cluster));
  EXPECT_LT(read, 5 * kWritesPerDay * kValueBytes);
}

}  // namespace
}  // namespace dynamo::sim

#include "node/resources/sizing.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>

#include "common/base/small_file.h"
#include "node/adapter/host/machine.h"
#include "tests/lib/paths.h"

namespace dynamo {
namespace {

NodeConfig WithMemory(uint64_t bytes) {
  NodeConfig config;
  config.memory_budget_bytes = bytes;
  return config;
}

TEST(Sizing, ThreeNodesFitOnOneHostByDefault) {
  const uint64_t host = PhysicalMemoryBytes();
  const uint64_t budget = MemoryBudget(NodeConfig());
  EXPECT_EQ(budget, std::min(MemoryLimitBytes().value_or(host / 4), host));
  EXPECT_EQ(MemoryBudget(WithMemory(1u << 30)), 1u << 30);
}

TEST(Sizing, TheBudgetLimitsTheThreadsOnALargeHost) {
  constexpr uint32_t kManyCores = 1u << 20;
  EXPECT_EQ(ShardCount(WithMemory(256u << 20), kManyCores), 2u);
  EXPECT_EQ(ShardCount(NodeConfig(), kManyCores), ShardCount(WithMemory(MemoryBudget(NodeConfig())), kManyCores));
  EXPECT_EQ(ReaderThreads(128u << 20, kManyCores), 8);
  EXPECT_EQ(ReaderThreads(1u << 30, kManyCores), 32);
  EXPECT_EQ(ReaderThreads(uint64_t{1} << 40, kManyCores), 64);
}

TEST(Sizing, TheCoresLimitTheThreadsOfALargeBudget) {
  EXPECT_EQ(ShardCount(WithMemory(uint64_t{1} << 40), /*cores=*/4), 3u);
  EXPECT_EQ(ReaderThreads(uint64_t{1} << 40, /*cores=*/1), 4);
}

Sizing SizingOf(uint64_t mib, uint32_t shards = 1) {
  NodeConfig config = WithMemory(mib << 20);
  config.shards = shards;
  return Sizing(config);
}

TEST(Sizing, TheSharesAddUpToEachBudget) {
  for (uint64_t mib = 128; mib < 1'000'000; mib += mib / 7) {
    for (const uint64_t shards : {uint64_t{1}, std::min<uint64_t>(mib / 128, 64)}) {
      const Sizing sizing = SizingOf(mib, static_cast<uint32_t>(shards));
      uint64_t sum = 0;
      for (const MemoryShareName& share : kMemoryShareNames) sum += sizing.shares.*share.bytes;
      EXPECT_EQ(sum, mib << 20);
      EXPECT_GE(sizing.shares.values, 3 * sizing.service.object_bytes_max) << mib << " MiB, shards: " << shards;
    }
  }
}

TEST(Sizing, TheManualHasTheTable) {
  const std::array sizings{SizingOf(128), SizingOf(256), SizingOf(1024), SizingOf(8192)};
  std::string table =
      "| Share | Holds | 128 MiB | 256 MiB | 1 GiB | 8 GiB |\n| --- | --- | ---: | ---: | ---: | ---: |\n";
  const auto add_row = [&](const std::string& start, const auto& text_of) {
    table += start;
    for (const Sizing& sizing : sizings) table += fmt::format(" {} |", text_of(sizing));
    table += '\n';
  };
  const auto mib = [](uint64_t bytes) { return fmt::format("{:.1f}", static_cast<double>(bytes) / (1u << 20)); };
  for (const MemoryShareName& share : kMemoryShareNames)
    add_row(fmt::format("| `{}` | {} |", share.label, share.text),
            [&](const Sizing& of) { return mib(of.shares.*share.bytes); });
  table += "\n| Limit | 128 MiB | 256 MiB | 1 GiB | 8 GiB |\n| --- | ---: | ---: | ---: | ---: |\n";
  add_row("| The largest value that a client may write, in MiB |",
          [&](const Sizing& of) { return mib(of.service.object_bytes_max); });
  add_row("| The elements to which a hash or set may grow |", [](const Sizing& of) { return of.service.elements_max; });
  add_row("| One Redis step, in MiB |", [&](const Sizing& of) { return mib(of.service.step_memory_bytes_max); });
  add_row("| All request bodies above 64 KiB, and likewise all responses, in MiB |",
          [&](const Sizing& of) { return mib(of.body_bytes); });
  add_row("| Client connections |", [](const Sizing& of) { return of.client_connection_bytes / kConnectionBytes; });
  add_row("| Client connections if all of them use TLS |",
          [](const Sizing& of) { return of.client_connection_bytes / (kConnectionBytes + kBytesOfTls); });
  add_row("| The fields of an HTTP header |", [](const Sizing& of) { return of.header_fields_max; });
  add_row("| Unfinished handshakes at the peer port, and at the site port |",
          [](const Sizing& of) { return of.handshakes_max; });
  const Result<std::string> page = ReadSmallFile(InSourceTree("docs/reference/memory.md"));
  ASSERT_TRUE(page);
  EXPECT_NE(page->find(table), std::string::npos) << "docs/reference/memory.md must have:\n" << table;
}

TEST(Sizing, TheVclockCacheGrowsWithTheMemoryWithinBounds) {
  const size_t standard = ServiceConfig().vclock_cache_entries;
  EXPECT_EQ(SizingOf(128).service.vclock_cache_entries, standard);
  EXPECT_EQ(SizingOf(4096).service.vclock_cache_entries, 1u << 20);
  EXPECT_EQ(SizingOf(4096, 4).service.vclock_cache_entries, 1u << 18);
  EXPECT_EQ(SizingOf(1u << 20, 4).service.vclock_cache_entries, 1u << 20);
}

TEST(Sizing, UsesTheGivenSizeOfTheVclockCache) {
  NodeConfig config = WithMemory(uint64_t{4} << 30);
  config.service.vclock_cache_entries = 1000;
  EXPECT_EQ(Sizing(config).service.vclock_cache_entries, 1000u);
  config.service.vclock_cache_entries = 0;
  EXPECT_EQ(Sizing(config).service.vclock_cache_entries, 0u);
}

TEST(Sizing, TheDefaultPodTakesObjectsOfTheDefaultSize) {
  const Sizing pod = SizingOf(1024);
  EXPECT_EQ(pod.service.object_bytes_max, ServiceConfig().object_bytes_max);
  EXPECT_GT(pod.arriving_frame_bytes, 2 * pod.service.object_bytes_max) << "one from each other owner";
}

TEST(Sizing, ABudgetBelowTheLeastIsRaised) { EXPECT_EQ(SizingOf(1).budget_bytes, kMemoryBudgetMin); }

}  // namespace
}  // namespace dynamo

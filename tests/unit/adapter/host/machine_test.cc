#include "node/adapter/host/machine.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace dynamo {
namespace {

class MachineTest : public ::testing::Test {
 protected:
  MachineTest() { std::filesystem::create_directories(directory_); }
  ~MachineTest() override { std::filesystem::remove_all(directory_); }
  void Write(const std::string& file, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path(directory_ + "/" + file).parent_path());
    std::ofstream(directory_ + "/" + file) << text;
  }
  uint32_t Cores() const { return UsableCores({.directory = directory_, .own = directory_ + "/own"}); }
  std::optional<uint64_t> Memory() const {
    return MemoryLimitBytes({.directory = directory_, .own = directory_ + "/own"});
  }

  std::string directory_ = ::testing::TempDir() + "/machine_test_" + std::to_string(getpid());
};

TEST(ParseCpuMax, RoundsUpToWholeCores) {
  EXPECT_EQ(ParseCpuMax("200000 100000\n"), 2u);
  EXPECT_EQ(ParseCpuMax("150000 100000\n"), 2u);
  EXPECT_EQ(ParseCpuMax("1000 100000"), 1u);
}

TEST(ParseCpuMax, ReturnsNoneForNoLimitAndMalformedText) {
  for (const char* text : {"max 100000\n", "", "100000", "100000 0", "0 100000", "x y", "100000  1"}) {
    EXPECT_EQ(ParseCpuMax(text), std::nullopt) << text;
  }
}

TEST(ParseCpuQuota, RoundsUpToWholeCores) {
  EXPECT_EQ(ParseCpuQuota("150000\n", "100000\n"), 2u);
  EXPECT_EQ(ParseCpuQuota("50000", "100000"), 1u);
}

TEST(ParseCpuQuota, ReturnsNoneForNoLimitAndMalformedText) {
  EXPECT_EQ(ParseCpuQuota("-1\n", "100000\n"), std::nullopt);
  EXPECT_EQ(ParseCpuQuota("100000", "0"), std::nullopt);
  EXPECT_EQ(ParseCpuQuota("", ""), std::nullopt);
}

TEST_F(MachineTest, CoresAreLimitedByTheCgroup) {
  Write("cpu.max", "100000 100000\n");
  EXPECT_EQ(Cores(), 1u);
  Write("cpu.max", "max 100000\n");
  EXPECT_GE(Cores(), 1u);
}

TEST_F(MachineTest, MemoryIsLimitedByTheCgroup) {
  EXPECT_EQ(Memory(), std::nullopt);
  Write("memory.max", "max\n");
  EXPECT_EQ(Memory(), std::nullopt);
  Write("memory.max", "268435456\n");
  EXPECT_EQ(Memory(), 268435456u);
}

TEST_F(MachineTest, SupportsCgroupVersion1) {
  Write("cpu/cpu.cfs_period_us", "100000\n");
  Write("cpu/cpu.cfs_quota_us", "50000\n");
  EXPECT_EQ(Cores(), 1u);
  Write("memory/memory.limit_in_bytes", "9223372036854771712\n");  // The kernel's value for no limit.
  EXPECT_EQ(Memory(), std::nullopt);
  Write("memory/memory.limit_in_bytes", "134217728\n");
  EXPECT_EQ(Memory(), 134217728u);
}

TEST_F(MachineTest, UsesTheLowestLimitOfAllAncestors) {
  Write("own", "0::/system.slice/dynamo.service\n");
  Write("system.slice/dynamo.service/memory.max", "268435456\n");
  Write("system.slice/dynamo.service/cpu.max", "max 100000\n");
  Write("system.slice/cpu.max", "100000 100000\n");
  EXPECT_EQ(Memory(), 268435456u);
  EXPECT_EQ(Cores(), 1u);
  Write("system.slice/memory.max", "134217728\n");
  EXPECT_EQ(Memory(), 134217728u);
}

TEST_F(MachineTest, UsesTheGroupOfTheServiceInVersion1) {
  Write("own", "12:memory:/dynamo.service\n4:cpu,cpuacct:/dynamo.service\n0::/\n");
  Write("memory/memory.limit_in_bytes", "9223372036854771712\n");
  Write("memory/dynamo.service/memory.limit_in_bytes", "134217728\n");
  Write("cpu/dynamo.service/cpu.cfs_period_us", "100000\n");
  Write("cpu/dynamo.service/cpu.cfs_quota_us", "100000\n");
  EXPECT_EQ(Memory(), 134217728u);
  EXPECT_EQ(Cores(), 1u);
}

TEST_F(MachineTest, UsesTheRootIfTheGroupIsNotVisible) {
  Write("own", "0::/docker/0123\n");
  Write("memory.max", "134217728\n");
  EXPECT_EQ(Memory(), 134217728u);
}

TEST(Machine, ReportsPhysicalMemory) { EXPECT_GT(PhysicalMemoryBytes(), 1u << 20); }

}  // namespace
}  // namespace dynamo

// Processors and memory that this process may use: those of the host, within the limits of its cgroup.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dynamo {

// Where to find the cgroups.
struct ControlGroups {
  // The root of all groups (version 2), or the directory that contains cpu/ and memory/ (version 1). In a
  // container it is usually the container's own group.
  std::string directory = "/sys/fs/cgroup";
  // Names the group of this process. The limits of its ancestors apply as well.
  std::string own = "/proc/self/cgroup";
};

// The lower of the cgroups' quota and the affinity mask, rounded up; at least 1.
uint32_t UsableCores(const ControlGroups& groups = {});

// nullopt: no limit.
std::optional<uint64_t> MemoryLimitBytes(const ControlGroups& groups = {});

// Memory of the whole host.
uint64_t PhysicalMemoryBytes();
// Memory currently used by this process.
uint64_t ResidentMemoryBytes();
// The part of it that is not in files, so that the kernel cannot take it back.
uint64_t AnonymousMemoryBytes();
// Processor time that this process has used.
uint64_t ProcessorMicros();

// Parses cpu.cfs_quota_us and cpu.cfs_period_us of version 1; nullopt: no limit (-1), or malformed.
std::optional<uint32_t> ParseCpuQuota(std::string_view quota, std::string_view period);
// Parses cpu.max, "quota period" in microseconds; nullopt: "max", or malformed.
std::optional<uint32_t> ParseCpuMax(std::string_view text);

}  // namespace dynamo

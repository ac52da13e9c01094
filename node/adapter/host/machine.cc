#include "node/adapter/host/machine.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <ctime>
#include <fstream>
#include <functional>
#include <memory>

#include "common/base/small_file.h"

namespace dynamo {
namespace {

// Empty if the file does not exist.
std::string TextOf(const std::string& path) { return ReadSmallFile(path).value_or(""); }

// Removes the number at the start of `text` and returns it.
std::optional<uint64_t> TakeNumber(std::string_view& text) {
  uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc()) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  return value;
}

std::optional<uint32_t> CoresOf(uint64_t quota, uint64_t period) {
  if (period == 0 || quota == 0) return std::nullopt;
  return static_cast<uint32_t>(std::min<uint64_t>((quota + period - 1) / period, UINT32_MAX));
}

// Cgroup version 1 has no value for "no limit": it reports the largest number, rounded down to a page.
constexpr uint64_t kNoMemoryLimit = uint64_t{1} << 60;

// The kernel requires a set with room for all possible processors: 8,192 in common builds.
uint32_t CoresByAffinity() {
  struct Free {
    void operator()(cpu_set_t* set) const { CPU_FREE(set); }
  };
  constexpr int kProcessorsMax = 1 << 20;
  for (int processors = CPU_SETSIZE; processors <= kProcessorsMax; processors *= 2) {
    const size_t bytes = CPU_ALLOC_SIZE(processors);
    const std::unique_ptr<cpu_set_t, Free> set(CPU_ALLOC(processors));
    CPU_ZERO_S(bytes, set.get());
    if (sched_getaffinity(0, bytes, set.get()) == 0) {
      return static_cast<uint32_t>(std::max(1, CPU_COUNT_S(bytes, set.get())));
    }
    if (errno != EINVAL) break;
  }
  return 1;
}

// Returns the cgroup of this process in the hierarchy of `controller` ("" for version 2), from a line of
// /proc/self/cgroup such as "0::/system.slice/x.service" or "4:cpu,cpuacct:/docker/x".
std::string OwnGroup(const ControlGroups& groups, std::string_view controller) {
  std::ifstream in(groups.own);
  for (std::string line; std::getline(in, line);) {
    const size_t first = line.find(':');
    const size_t second = first == std::string::npos ? first : line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    if (controllers.find("," + std::string(controller) + ",") != std::string::npos) return line.substr(second + 1);
  }
  return "/";
}

template <class T>
using ReadLimit = std::function<std::optional<T>(const std::string& group)>;

// Returns the lowest limit of the group and its ancestors. In a container the name may be valid outside only,
// with the group itself mounted as the root: a missing group has no limit.
template <class T>
std::optional<T> LeastOf(const std::string& root, std::string group, const ReadLimit<T>& read) {
  std::optional<T> least;
  for (;;) {
    while (group.ends_with('/')) group.pop_back();
    if (const std::optional<T> limit = read(root + group)) least = std::min(*limit, least.value_or(*limit));
    if (group.empty()) return least;
    group.resize(group.rfind('/') == std::string::npos ? 0 : group.rfind('/'));
  }
}

struct ResidentMemory {
  uint64_t bytes = 0, file_bytes = 0;
};

ResidentMemory ResidentMemoryNow() {
  std::ifstream sizes("/proc/self/statm");
  uint64_t all_pages = 0, resident_pages = 0, file_pages = 0;
  const long page_bytes = sysconf(_SC_PAGESIZE);
  if (!(sizes >> all_pages >> resident_pages >> file_pages) || page_bytes <= 0) return {};
  return {resident_pages * static_cast<uint64_t>(page_bytes), file_pages * static_cast<uint64_t>(page_bytes)};
}

std::optional<uint64_t> ReadBytes(const std::string& file) {
  const std::string text = TextOf(file);
  std::string_view view = text;
  const auto limit = TakeNumber(view);
  return limit && *limit < kNoMemoryLimit ? limit : std::nullopt;
}

}  // namespace

std::optional<uint32_t> ParseCpuMax(std::string_view text) {
  const auto quota = TakeNumber(text);
  if (!quota || !text.starts_with(' ')) return std::nullopt;
  text.remove_prefix(1);
  const auto period = TakeNumber(text);
  return period ? CoresOf(*quota, *period) : std::nullopt;
}

std::optional<uint32_t> ParseCpuQuota(std::string_view quota, std::string_view period) {
  const auto quota_us = TakeNumber(quota);
  const auto period_us = TakeNumber(period);
  return quota_us && period_us ? CoresOf(*quota_us, *period_us) : std::nullopt;
}

uint32_t UsableCores(const ControlGroups& groups) {
  auto quota = LeastOf<uint32_t>(groups.directory, OwnGroup(groups, ""),
                                 [](const std::string& group) { return ParseCpuMax(TextOf(group + "/cpu.max")); });
  if (!quota) {
    quota = LeastOf<uint32_t>(groups.directory + "/cpu", OwnGroup(groups, "cpu"), [](const std::string& group) {
      return ParseCpuQuota(TextOf(group + "/cpu.cfs_quota_us"), TextOf(group + "/cpu.cfs_period_us"));
    });
  }
  return std::min(CoresByAffinity(), quota.value_or(UINT32_MAX));
}

std::optional<uint64_t> MemoryLimitBytes(const ControlGroups& groups) {
  const auto limit = LeastOf<uint64_t>(groups.directory, OwnGroup(groups, ""),
                                       [](const std::string& group) { return ReadBytes(group + "/memory.max"); });
  if (limit) return limit;
  return LeastOf<uint64_t>(groups.directory + "/memory", OwnGroup(groups, "memory"),
                           [](const std::string& group) { return ReadBytes(group + "/memory.limit_in_bytes"); });
}

uint64_t PhysicalMemoryBytes() {
  const long pages = sysconf(_SC_PHYS_PAGES), page_bytes = sysconf(_SC_PAGESIZE);
  return pages > 0 && page_bytes > 0 ? static_cast<uint64_t>(pages) * static_cast<uint64_t>(page_bytes) : 0;
}

uint64_t ResidentMemoryBytes() { return ResidentMemoryNow().bytes; }

uint64_t AnonymousMemoryBytes() {
  const ResidentMemory resident = ResidentMemoryNow();
  return resident.bytes - resident.file_bytes;
}

uint64_t ProcessorMicros() {
  timespec used{};
  if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used) != 0) return 0;
  constexpr uint64_t kMicrosPerSecond = 1'000'000, kNanosPerMicro = 1000;
  return static_cast<uint64_t>(used.tv_sec) * kMicrosPerSecond + static_cast<uint64_t>(used.tv_nsec) / kNanosPerMicro;
}

}  // namespace dynamo

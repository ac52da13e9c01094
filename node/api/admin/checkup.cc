#include "node/api/admin/checkup.h"

#include <algorithm>
#include <numeric>
#include <span>

#include "node/api/admin/statistics_history.h"

namespace dynamo {
namespace {

constexpr size_t kIntervalsPerMinute = std::chrono::minutes(1) / StatisticsHistory::kInterval;

template <class T>
std::span<const T> LastMinutes(const std::vector<T>& intervals, size_t minutes) {
  return std::span(intervals).last(std::min(intervals.size(), minutes * kIntervalsPerMinute));
}

uint64_t RecentSum(const std::vector<uint32_t>& intervals) {
  const auto recent = LastMinutes(intervals, 5);
  return std::accumulate(recent.begin(), recent.end(), uint64_t{0});
}

uint32_t LowestRecentLatency(const std::vector<uint32_t>& intervals) {
  const auto recent = LastMinutes(intervals, 5);
  std::vector<uint32_t> measured(recent.begin(), recent.end());
  std::erase(measured, 0);
  return measured.size() < kIntervalsPerMinute ? 0 : std::ranges::min(measured);
}

}  // namespace

Checkup Checkup::Of(const admin::Statistics& figures) {
  Checkup checkup{.state = figures.state, .cores = figures.cores, .disk = figures.disk, .hints = figures.hints};
  const auto hints = LastMinutes(figures.hints_stored, 10);
  checkup.hints_wait = hints.size() == 10 * kIntervalsPerMinute && std::ranges::min(hints) > 0;
  checkup.shed = RecentSum(figures.shed);
  for (const admin::Statistics::Operation& kind : figures.operations) {
    checkup.requests.push_back(
        {kind.name, RecentSum(kind.requests), RecentSum(kind.failed), LowestRecentLatency(kind.percentile_99_us)});
  }
  return checkup;
}

}  // namespace dynamo

// Slows writers down while compactions are behind, so that the storage never has to stop them (docs/dev/storage.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "common/base/time.h"
#include "node/core/fairness/tenant.h"

namespace dynamo {

// How far the compactions of a node are behind. 0: writers need not wait. Probes carry the number.
using DebtLevel = uint32_t;
inline constexpr DebtLevel kDebtLevelMax = 32;

// The debt grows with each flush and falls with each compaction. The level follows its mean, so that writers go on
// evenly. Only shortly before the stop does the level follow at once.
class DebtMeter {
 public:
  // `debt`: as Storage::compaction_debt.
  void Observe(TimePoint now, double debt);
  DebtLevel level() const { return level_; }

 private:
  std::optional<TimePoint> observed_;
  double mean_ = 0;
  DebtLevel level_ = 0;
};

// Spaces out the writes of one shard to owners that have a debt. No node knows what a disk can take. So the rate is a
// multiple of the rate of the last minutes, and falls or rises until the level stays at a third of its usual range.
// Tenants that wait have equal shares.
class DebtPace {
 public:
  // Remains however high the debt is, so that a node with few writes is not slowed for the sake of a busy one.
  static constexpr double kBytesPerSecondMin = 256u << 10;

  // Returns when the write may begin. nullopt: that would be after `latest`, and the write does not count.
  std::optional<TimePoint> Admit(TimePoint now, Tenant tenant, size_t bytes, DebtLevel level, TimePoint latest);

 private:
  void Measure(TimePoint now);

  std::optional<TimePoint> began_;  // The present time of debt.
  TimePoint measured_;
  double unmeasured_bytes_ = 0;
  std::optional<double> usual_bytes_per_second_;
  std::map<Tenant, TimePoint> next_turns_;  // Of the tenants that wait.
};

}  // namespace dynamo

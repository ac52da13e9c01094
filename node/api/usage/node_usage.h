// The usage of one node: the sums of its shards' meters over the last seconds and minutes.
#pragma once

#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "node/api/usage/meter.h"
#include "node/api/usage/report.h"
#include "node/api/usage/series.h"

namespace dynamo::usage {

// Use it on the thread of shard 0 only.
class NodeUsage {
 public:
  // Rates are of the last one to two ticks, so they show a change within ten seconds. Two ticks are an interval.
  static constexpr Duration kTick = std::chrono::seconds(5);

  // `clock`: of shard 0; outlives this.
  NodeUsage(const Clock* clock, std::string node_name);

  // Before the shards run. The arguments are those of Meter, which lives as long as this.
  Meter* AddMeter(const Clock* clock, Duration slow_from) {
    return &meters_.emplace_back(clock, &slow_log_, slow_from);
  }

  // Call it every kTick.
  void Tick();
  // `table`: only what concerns this one, with its history. Empty: all.
  Report Describe(std::string_view table);
  std::string MetricsText();

 private:
  static constexpr size_t kKeyIntervals = 6, kKeysPerInterval = 256;
  // The history is shorter while more than 180 tables are in use.
  static constexpr size_t kHistoryIntervals = 90, kSamplesMax = 16384;
  static constexpr size_t kRowsMax = 1000;  // Of each kind in a report.

  struct Window {
    TimePoint began;
    ByKind<Tallies> tallies = {};
  };
  struct KeysOfInterval {
    TimePoint began;
    KeyCounts counts;
  };
  struct Sample {
    uint64_t table = 0;  // The hash of its name.
    admin::Usage::Interval interval;
  };

  void Collect();
  // Those of the previous and the current window.
  Tallies Recent(Kind kind) const;
  void EndInterval();
  std::vector<admin::Usage::HotKey> HotKeysOf(std::string_view table);

  const Clock* clock_;
  const std::string node_name_;
  SlowLog slow_log_;
  std::deque<Meter> meters_;
  Window previous_{clock_->Now()}, current_{previous_.began};
  bool tick_ends_interval_ = false;
  TimePoint interval_began_ = previous_.began;
  std::deque<KeysOfInterval> keys_;  // The latest last.

  std::deque<std::vector<Sample>> history_;  // The latest first.
  Series series_;
};

}  // namespace dynamo::usage

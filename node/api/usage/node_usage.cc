#include "node/api/usage/node_usage.h"

#include <algorithm>
#include <span>
#include <utility>

#include "common/base/hash.h"

namespace dynamo::usage {
namespace {

// At least one, so that the first requests after a start make no absurd rate.
double SecondsBetween(TimePoint began, TimePoint now) {
  return std::max(1.0, std::chrono::duration<double>(now - began).count());
}

bool Concerns(const Target& target, std::string_view table) {
  return table.empty() || (target.kind == kTable && target.name == table);
}

void KeepHottest(size_t most, KeyCounts* counts) {
  if (counts->size() <= most) return;
  std::vector<KeyCounts::iterator> all;
  all.reserve(counts->size());
  for (auto at = counts->begin(); at != counts->end(); ++at) all.push_back(at);
  std::ranges::sort(all, std::greater(), [](KeyCounts::iterator at) { return at->second; });
  for (const KeyCounts::iterator at : std::span(all).subspan(most)) counts->erase(at);
}

admin::Usage::SlowRequest Described(const SlowRequest& request, const std::string& node) {
  constexpr const char* kOutcomes[] = {"answered", "refused", "failed"};
  return {PlaceOf(request.target),
          node,
          request.user,
          std::string(request.operation),
          kOutcomes[static_cast<size_t>(request.cost.outcome)],
          static_cast<uint64_t>(request.ended / 1000),
          static_cast<uint64_t>(request.cost.latency.count()),
          request.cost.bytes,
          request.phases};
}

}  // namespace

NodeUsage::NodeUsage(const Clock* clock, std::string node_name) : clock_(clock), node_name_(std::move(node_name)) {}

void NodeUsage::Collect() {
  for (Meter& meter : meters_) {
    const ByKind<Tallies> taken = meter.Take();
    for (const Kind kind : kKinds) {
      current_.tallies[kind].Add(taken[kind]);
      series_.Add(kind, taken[kind]);
    }
  }
}

Tallies NodeUsage::Recent(Kind kind) const {
  Tallies recent = previous_.tallies[kind];
  recent.Add(current_.tallies[kind]);
  return recent;
}

void NodeUsage::Tick() {
  Collect();
  if (std::exchange(tick_ends_interval_, !tick_ends_interval_)) EndInterval();
  previous_ = std::exchange(current_, {clock_->Now()});
}

void NodeUsage::EndInterval() {
  const TimePoint now = clock_->Now();
  keys_.push_back({std::exchange(interval_began_, now), {}});
  for (Meter& meter : meters_) meter.CountKeys(&keys_.back().counts, /*clear=*/true);
  KeepHottest(kKeysPerInterval, &keys_.back().counts);
  // The meters have the last interval.
  if (keys_.size() == kKeyIntervals) keys_.pop_front();

  for (const Kind kind : {kType, kUser}) series_.Reassign(kind, Recent(kind));
  const Tallies tables = Recent(kTable);
  series_.Reassign(kTable, tables);
  std::vector<Sample>& samples = history_.emplace_front();
  samples.reserve(tables.all().size());
  for (const auto& [name, tally] : tables.all()) {
    samples.push_back({HashOf(name).low, {{}, tally.QuantileUs(0.99)}});
    tally.AddRates(SecondsBetween(previous_.began, now), &samples.back().interval.per_second);
  }
  size_t kept = 0;
  for (size_t count = 0; kept < std::min(history_.size(), kHistoryIntervals) && count < kSamplesMax; ++kept)
    count += history_[kept].size();
  history_.resize(kept);
}

std::vector<admin::Usage::HotKey> NodeUsage::HotKeysOf(std::string_view table) {
  KeyCounts counts;
  for (Meter& meter : meters_) meter.CountKeys(&counts, /*clear=*/false);
  for (const KeysOfInterval& interval : keys_) {
    for (const auto& [target, count] : interval.counts) counts[target] += count;
  }
  std::erase_if(counts, [table](const auto& counted) { return !Concerns(counted.first, table); });
  KeepHottest(kListedMax, &counts);
  const double seconds = SecondsBetween(keys_.empty() ? interval_began_ : keys_.front().began, clock_->Now());
  std::vector<admin::Usage::HotKey> keys;
  keys.reserve(counts.size());
  for (const auto& [target, count] : counts) keys.push_back({PlaceOf(target), static_cast<double>(count) / seconds});
  return keys;
}

Report NodeUsage::Describe(std::string_view table) {
  Collect();
  Report report;
  report.seconds = SecondsBetween(previous_.began, clock_->Now());
  for (const Kind kind : kKinds) {
    if (!table.empty() && kind != kTable) continue;
    const Tallies recent = Recent(kind);
    std::vector<Report::Row>& rows = report.rows[kind];
    for (const auto* entry : recent.Sorted()) {
      if (!table.empty() && entry->first != table) continue;
      if (rows.size() == kRowsMax) rows.push_back({std::string(kOthers), {}});
      if (rows.size() < kRowsMax) rows.push_back({entry->first, {}});
      rows.back().tally.Add(entry->second);
    }
  }
  report.hot_keys = HotKeysOf(table);
  for (const SlowRequest& request : slow_log_.All()) {
    if (Concerns(request.target, table) && report.slow_requests.size() < kListedMax)
      report.slow_requests.push_back(Described(request, node_name_));
  }
  if (table.empty()) return report;
  for (const std::vector<Sample>& samples : history_) {
    const auto found = std::ranges::find(samples, HashOf(table).low, &Sample::table);
    report.history.push_back(found == samples.end() ? admin::Usage::Interval() : found->interval);
  }
  return report;
}

std::string NodeUsage::MetricsText() {
  Collect();
  return series_.Text();
}

}  // namespace dynamo::usage

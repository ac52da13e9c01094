#include "node/api/usage/report.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "common/base/text.h"
#include "node/core/version/ordered_bucket.h"

namespace dynamo::usage {
namespace {

using admin::Usage;

// The requests of a victim pile up, too. Those of the cause are more, or larger.
double UnitsInProgress(const Usage::Row& row) {
  const admin::Rates& rates = row.per_second;
  const double requests = rates.reads + rates.writes, units = rates.read_units + rates.write_units;
  return row.in_progress * (units > requests ? units / requests : 1);
}

std::vector<Usage::Row> SumOfRows(std::span<const Report> reports, Kind kind) {
  std::map<std::string_view, std::pair<Usage::Row, Tally>> sums;
  for (const Report& report : reports) {
    for (const auto& [name, tally] : report.rows[kind]) {
      auto& [row, sum] = sums[name];
      sum.Add(tally);
      tally.AddRates(report.seconds, &row.per_second);
      row.in_progress += static_cast<double>(tally.time_us) / 1e6 / report.seconds;
    }
  }
  std::vector<Usage::Row> rows;
  rows.reserve(sums.size());
  for (const auto& [name, sum] : sums) {
    const auto& [row, tally] = sum;
    rows.push_back({std::string(name), row.per_second, row.in_progress, tally.QuantileUs(0.5), tally.QuantileUs(0.99)});
  }
  std::ranges::sort(rows, std::greater(), UnitsInProgress);
  return rows;
}

std::vector<Usage::HotKey> SumOfKeys(std::span<const Report> reports) {
  std::map<admin::Place, double> sums;
  for (const Report& report : reports) {
    for (const Usage::HotKey& key : report.hot_keys) sums[key.place] += key.per_second;
  }
  std::vector<Usage::HotKey> keys;
  keys.reserve(sums.size());
  for (const auto& [place, per_second] : sums) keys.push_back({place, per_second});
  std::ranges::sort(keys, std::greater(), &Usage::HotKey::per_second);
  keys.resize(std::min(keys.size(), kListedMax));
  return keys;
}

// By their age, since the clocks of the members may differ.
void AddHistory(const std::vector<Usage::Interval>& history, std::vector<Usage::Interval>* sums) {
  using admin::Rates;
  sums->resize(std::max(sums->size(), history.size()));
  for (size_t age = 0; age < history.size(); ++age) {
    Usage::Interval& sum = (*sums)[age];
    for (const auto rate : {&Rates::reads, &Rates::writes, &Rates::refused, &Rates::failed, &Rates::bytes,
                            &Rates::read_units, &Rates::write_units})
      sum.per_second.*rate += history[age].per_second.*rate;
    sum.percentile_99_us = std::max(sum.percentile_99_us, history[age].percentile_99_us);
  }
}

// The name of a key may be its secret, so it is not enough to be allowed to get it.
bool MaySeeKeys(const User& user, const admin::Place& place) {
  if (place.table) return user.May(Permission::kReadItems, {kTablesType, *place.table});
  const auto decoded = [](const std::optional<std::string>& name) { return PercentDecode(name.value_or(""), false); };
  return user.May(Permission::kListKeys, {decoded(place.type), decoded(place.bucket)});
}

}  // namespace

Usage SumOf(std::span<const Report> reports) {
  Usage usage;
  usage.tables = SumOfRows(reports, kTable);
  usage.types = SumOfRows(reports, kType);
  usage.users = SumOfRows(reports, kUser);
  usage.hot_keys = SumOfKeys(reports);
  for (const Report& report : reports) {
    usage.slow_requests.insert(usage.slow_requests.end(), report.slow_requests.begin(), report.slow_requests.end());
    AddHistory(report.history, &usage.history);
  }
  std::ranges::sort(usage.slow_requests, std::greater(), &Usage::SlowRequest::at_ms);
  usage.slow_requests.resize(std::min(usage.slow_requests.size(), kListedMax));
  return usage;
}

void HideKeys(const User* user, Usage* usage) {
  const auto hide = [user](admin::Place* place) {
    if (user == nullptr || !MaySeeKeys(*user, *place)) place->index = place->bucket = place->key = std::nullopt;
  };
  for (Usage::HotKey& key : usage->hot_keys) hide(&key.place);
  for (Usage::SlowRequest& request : usage->slow_requests) hide(&request.place);
}

}  // namespace dynamo::usage

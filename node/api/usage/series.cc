#include "node/api/usage/series.h"

#include <fmt/format.h>
#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <algorithm>
#include <vector>

namespace dynamo::usage {
namespace {

constexpr ByKind<const char*> kLabels = {"table", "bucket_type", "user"};

struct CounterOfTally {
  const char *name, *help;
  double (*value)(const Tally&);
};
template <auto kField>
double FieldOfTally(const Tally& tally) {
  return static_cast<double>(tally.*kField);
}
constexpr CounterOfTally kCounters[] = {
    {"reads", "Number of requests that read", FieldOfTally<&Tally::reads>},
    {"writes", "Number of requests that write", FieldOfTally<&Tally::writes>},
    {"refusals", "Number of requests that were refused because of overload", FieldOfTally<&Tally::refused>},
    {"failures", "Number of requests that the store has failed to serve", FieldOfTally<&Tally::failed>},
    {"bytes", "Size of the values that were read or written", FieldOfTally<&Tally::bytes>},
    {"read_units", "Consumed read capacity", FieldOfTally<&Tally::read_units>},
    {"write_units", "Consumed write capacity", FieldOfTally<&Tally::write_units>},
};

// The limits of the buckets grow fourfold, from 256 us to 17 s.
prometheus::ClientMetric::Histogram HistogramOf(const Tally& tally) {
  constexpr size_t kStep = 4;
  prometheus::ClientMetric::Histogram out;
  for (size_t i = 0; i < Tally::kBuckets; ++i) {
    if (i < tally.latencies.size()) out.sample_count += tally.latencies[i];
    if (i % kStep == 0 && i > 0 && i + 1 < Tally::kBuckets)
      out.bucket.push_back({out.sample_count, static_cast<double>(Tally::EdgeUs(i)) / 1e6});
  }
  out.sample_sum = static_cast<double>(tally.time_us) / 1e6;
  return out;
}

}  // namespace

void Series::Add(Kind kind, const Tallies& tallies) {
  auto& [holders, others] = kinds_[kind];
  for (const auto& [name, tally] : tallies.all()) {
    const bool holds = name != kOthers && (holders.size() < kNamesMax[kind] || holders.contains(name));
    (holds ? holders[name].total : others).Add(tally);
  }
}

void Series::Reassign(Kind kind, const Tallies& interval) {
  // A name without requests loses its series after about an hour, so deleted tables and users go.
  constexpr double kWeightOfInterval = 0.25, kForgottenBelowUs = 1e-40;
  auto& holders = kinds_[kind].holders;
  for (auto& [name, holder] : holders) {
    const auto found = interval.all().find(name);
    const double time_us = found == interval.all().end() ? 0 : static_cast<double>(found->second.time_us + 1);
    holder.time_us += (holder.time_us == 0 ? 1 : kWeightOfInterval) * (time_us - holder.time_us);
  }
  std::erase_if(holders, [](const auto& holder) { return holder.second.time_us < kForgottenBelowUs; });
  for (const auto* entry : interval.Sorted()) {
    if (entry->first == kOthers || holders.contains(entry->first)) continue;
    const auto time_us = static_cast<double>(entry->second.time_us + 1);
    if (holders.size() == kNamesMax[kind]) {
      const auto idlest =
          std::ranges::min_element(holders, {}, [](const auto& holder) { return holder.second.time_us; });
      if (2 * idlest->second.time_us >= time_us) break;
      holders.erase(idlest);
    }
    holders[entry->first].time_us = time_us;
  }
}

std::string Series::Text() const {
  std::vector<prometheus::MetricFamily> families;
  for (const Kind kind : kKinds) {
    const auto add_family = [&](std::string_view name, std::string_view help, prometheus::MetricType type, auto fill) {
      families.push_back(
          {fmt::format("dynamo_{}_{}", kLabels[kind], name), fmt::format("{}, by {}.", help, kLabels[kind]), type, {}});
      const auto add = [&](std::string_view label, const Tally& tally) {
        prometheus::ClientMetric& metric = families.back().metric.emplace_back();
        metric.label.push_back({kLabels[kind], std::string(label)});
        fill(tally, &metric);
      };
      for (const auto& [label, holder] : kinds_[kind].holders) add(label, holder.total);
      add(kOthers, kinds_[kind].others);
    };
    for (const CounterOfTally& counter : kCounters) {
      add_family(fmt::format("{}_total", counter.name), counter.help, prometheus::MetricType::Counter,
                 [&](const Tally& tally, auto* metric) { metric->counter.value = counter.value(tally); });
    }
    add_family("latency_seconds", "Latency of requests", prometheus::MetricType::Histogram,
               [](const Tally& tally, auto* metric) { metric->histogram = HistogramOf(tally); });
  }
  return prometheus::TextSerializer().Serialize(families);
}

}  // namespace dynamo::usage

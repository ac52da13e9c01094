#include "common/admin/metrics_text.h"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <string>
#include <vector>

namespace dynamo::admin {
namespace {

prometheus::ClientMetric ToPrometheus(const Metrics::Sample& sample) {
  prometheus::ClientMetric out;
  for (const auto& [name, value] : sample.labels) out.label.push_back({name, value});
  if (sample.counter != nullptr) out.counter.value = static_cast<double>(sample.counter->value());
  if (sample.gauge != nullptr) out.gauge.value = static_cast<double>(sample.gauge->value());
  if (sample.histogram == nullptr) return out;
  // Exports every eighth bucket only, to keep the page short; but every second one from 0.5 ms to 2 s, where alerts and
  // dashboards interpolate.
  uint64_t cumulative = 0;
  for (int i = 0; i < Histogram::kBuckets; ++i) {
    cumulative += sample.histogram->bucket(i);
    if (i % 8 == 7 || (i % 2 == 1 && i > 31 && i < 79) || i == Histogram::kBuckets - 1) {
      const double edge_seconds = static_cast<double>(Histogram::UpperEdgeUs(i)) * 1e-6;
      out.histogram.bucket.push_back({cumulative, edge_seconds});
    }
  }
  out.histogram.sample_count = cumulative;
  out.histogram.sample_sum = static_cast<double>(sample.histogram->sum_us()) * 1e-6;
  return out;
}

prometheus::MetricType TypeOf(const Metrics::Sample& sample) {
  if (sample.counter != nullptr) return prometheus::MetricType::Counter;
  if (sample.gauge != nullptr) return prometheus::MetricType::Gauge;
  return prometheus::MetricType::Histogram;
}

}  // namespace

std::string MetricsText(const Metrics& metrics) {
  std::vector<prometheus::MetricFamily> families;
  for (const Metrics::Sample& sample : metrics.Collect()) {
    if (sample.gauge != nullptr && sample.gauge->value() == kAbsentGauge) continue;
    if (families.empty() || families.back().name != sample.name) {
      families.push_back({sample.name, sample.help, TypeOf(sample), {}});
    }
    families.back().metric.push_back(ToPrometheus(sample));
  }
  return prometheus::TextSerializer().Serialize(families);
}

}  // namespace dynamo::admin

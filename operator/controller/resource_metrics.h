// The gauges that describe one resource.
#pragma once

#include <string>
#include <string_view>

#include "common/admin/metrics_text.h"
#include "common/base/metrics.h"
#include "common/kube/kube_object.h"

namespace dynamo::op {

inline Labels MetricLabelsOf(const std::string& key) {
  const auto [namespace_, name] = kube::SplitKey(key);
  return {{"name", name}, {"namespace", namespace_}};
}

// For a resource that is gone: its gauges whose names begin with `prefix` are no longer exported.
inline void WithdrawGaugesOf(const std::string& key, std::string_view prefix, Metrics* metrics) {
  const Labels labels = MetricLabelsOf(key);
  for (const Metrics::Sample& sample : metrics->Collect()) {
    if (sample.gauge != nullptr && sample.labels == labels && sample.name.starts_with(prefix))
      metrics->gauge(sample.name, sample.help, labels).Set(admin::kAbsentGauge);
  }
}

}  // namespace dynamo::op

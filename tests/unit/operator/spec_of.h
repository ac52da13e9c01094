// Parses the spec of a cluster "demo" in the namespace "shop".
#pragma once

#include <gtest/gtest.h>

#include "operator/cluster/spec/spec.h"

namespace dynamo::op {

// It is insecure unless it says otherwise. All other fields have their defaults.
inline ClusterSpec SpecOf(kube::Object spec) {
  spec.emplace("insecure", true);
  const auto parsed = ParseSpec(
      {{"metadata", {{"name", "demo"}, {"namespace", "shop"}, {"uid", "u1"}, {"generation", 4}}}, {"spec", spec}});
  EXPECT_TRUE(parsed) << (parsed ? "" : parsed.error().message);
  return parsed.value_or(ClusterSpec{});
}

}  // namespace dynamo::op

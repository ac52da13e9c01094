#include "operator/cluster/spec/memory_budget.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <string>

#include "operator/cluster/spec/quantity.h"

namespace dynamo::op {
namespace {

// `part`: "requests" or "limits". The pod template overrides spec.pod.resources, and its null removes a field.
// Empty: the container has none.
std::string QuantityOfContainer(const ClusterSpec& spec, const std::string& part, const std::string& resource) {
  const kube::json::value* amount = kube::Find(spec.resources, part + "." + resource);
  for (const kube::json::value& container : kube::ArrayAt(spec.pod_template, "spec.containers")) {
    if (kube::StringAt(container.as_object(), "name") != "node") continue;
    const kube::json::value* given = &container;
    for (const std::string& field : {std::string("resources"), part, resource}) {
      if (given != nullptr && given->is_object()) given = given->get_object().if_contains(field);
    }
    if (given != nullptr) amount = given;
  }
  if (amount == nullptr || amount->is_null()) return "";
  return amount->is_string() ? std::string(amount->get_string()) : kube::json::serialize(*amount);
}

std::optional<int64_t> MemoryOfContainer(const ClusterSpec& spec, const std::string& part) {
  return ParseStoredBytes(QuantityOfContainer(spec, part, "memory"));
}

// 0: none.
int64_t BudgetInConfig(const ClusterSpec& spec) {
  const auto setting = spec.config.find(kMemoryBudgetSetting);
  return setting == spec.config.end() ? 0 : ParseBytes(setting->second).value_or(0);
}

}  // namespace

Status CheckLimitsOfNode(const ClusterSpec& spec) {
  constexpr int64_t kMemoryLeast = 32 << 20;
  const int64_t memory = MemoryOfContainer(spec, "limits").value_or(0);
  if (memory > 0 && memory < kMemoryLeast) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("spec.pod.resources.limits.memory: no node starts with {}; give it 1Gi or more",
                            QuantityOfContainer(spec, "limits", "memory")));
  }
  for (const char* resource : {"cpu", "memory"}) {
    const std::string request = QuantityOfContainer(spec, "requests", resource);
    const std::string limit = QuantityOfContainer(spec, "limits", resource);
    const std::optional<double> most = ParseAmount(limit);
    if (!most || ParseAmount(request) <= most) continue;
    return Fail(Errc::kInvalidArgument,
                fmt::format("spec.pod.resources.requests.{}: {} is more than the container's limit of {}; lower the "
                            "request, or raise the limit",
                            resource, request, limit));
  }
  return {};
}

Status CheckMemoryBudget(const ClusterSpec& spec) {
  const int64_t budget = BudgetInConfig(spec), limit = MemoryOfContainer(spec, "limits").value_or(0);
  if (limit == 0 || budget <= limit) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("spec.config.{}: {} bytes are more than the container's limit of {}, so the node would be "
                          "killed; raise spec.pod.resources.limits.memory, or omit the setting to use the limit",
                          kMemoryBudgetSetting, budget, limit));
}

std::optional<int64_t> BudgetFromRequest(const ClusterSpec& spec) {
  constexpr int64_t kBudgetMin = 128 << 20;
  const int64_t request = MemoryOfContainer(spec, "requests").value_or(0);
  if (request == 0 || spec.config.contains(kMemoryBudgetSetting) || MemoryOfContainer(spec, "limits"))
    return std::nullopt;
  return std::max(request, kBudgetMin);
}

}  // namespace dynamo::op

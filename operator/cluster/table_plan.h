// Decides what brings a table to its DynamoTable; see docs/dev/table-resources.md. All functions are pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "common/kube/kube_object.h"

namespace dynamo::op {

const kube::Resource& DynamoTables();

std::string TableNameOf(const kube::Object& resource);

// The parts of a table that a resource governs, such as "index/by-customer" or "stream". They are those that its spec
// names, and with `DeclaredParts` also those that it has named, as long as they may have to be removed.
std::set<std::string> PartsInSpec(const kube::Object& resource);
std::set<std::string> DeclaredParts(const kube::Object& resource);
inline constexpr char kRecoveryPart[] = "pointInTimeRecovery";

// What the nodes say of a table, in the JSON of DynamoDB's API.
struct ObservedTable {
  kube::Object table = {};  // Empty: there is none.
  kube::Object time_to_live = {}, recovery = {};
  kube::json::array tags = {};
};

struct TableStep {
  std::string operation;
  kube::Object parameters;
  std::string purpose;  // For people: "create the index by-customer".
};

struct TablePlan {
  std::string difference = {};               // In what cannot change. If there is one, the plan has nothing else.
  std::vector<TableStep> steps = {};         // None depends on another one.
  std::string awaited = {};                  // What the nodes are still doing; empty: nothing.
  std::vector<std::string> undeclared = {};  // Parts of the table that the resource leaves alone.
};

// `own_site`: empty if the cluster is no site.
TablePlan PlanTable(const kube::Object& resource, const ObservedTable& observed, const std::string& own_site);
// For a table that exists.
std::vector<TableStep> PlanDeletion(const kube::Object& resource, const ObservedTable& observed);

}  // namespace dynamo::op

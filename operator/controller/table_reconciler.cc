#include "operator/controller/table_reconciler.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "operator/cluster/spec/spec.h"

namespace dynamo::op {
namespace {

using kube::Answer;
using kube::Object;
using kube::StringAt;

constexpr Duration kPollAfterStep = std::chrono::seconds(1), kPollChangingTable = std::chrono::seconds(5);
constexpr Duration kPollStuckTable = std::chrono::seconds(15), kPollReadyTable = std::chrono::minutes(1);

Result<Object> RunOnNode(admin::Client* node, const std::string& operation, const Object& parameters) {
  return node->RunTableOperation(operation, kube::json::serialize(parameters)).and_then(kube::ParseObject);
}

// The member `path` of the answer. kUnavailable: the answer lacks it.
Result<Object> DescribeOnNode(admin::Client* node, const std::string& operation, const std::string& table,
                              const char* path) {
  Result<Object> answer = RunOnNode(node, operation, {{"TableName", table}});
  if (!answer) return answer;
  const kube::json::value* const member = kube::Find(*answer, path);
  if (member != nullptr && member->is_object() && !member->get_object().empty()) return member->get_object();
  return Fail(Errc::kUnavailable, fmt::format("the answer to {} lacks {}", operation, path));
}

Result<ObservedTable> ObserveTable(admin::Client* node, const Object& resource) {
  const std::string name = TableNameOf(resource);
  Result<Object> table = DescribeOnNode(node, "DescribeTable", name, "Table");
  if (!table) return table.error().code == Errc::kNotFound ? Result<ObservedTable>() : Fail(table.error());
  ObservedTable observed{*std::move(table)};
  if (const std::string status = StringAt(observed.table, "TableStatus"); status != "ACTIVE" && status != "UPDATING")
    return observed;

  Result<Object> time_to_live = DescribeOnNode(node, "DescribeTimeToLive", name, "TimeToLiveDescription");
  if (!time_to_live) return Fail(time_to_live.error());
  observed.time_to_live = *std::move(time_to_live);
  const Result<Object> tags =
      RunOnNode(node, "ListTagsOfResource", {{"ResourceArn", StringAt(observed.table, "TableArn")}});
  if (!tags) return Fail(tags.error());
  observed.tags = kube::ArrayAt(*tags, "Tags");
  if (!DeclaredParts(resource).contains(kRecoveryPart)) return observed;
  Result<Object> recovery = DescribeOnNode(node, "DescribeContinuousBackups", name,
                                           "ContinuousBackupsDescription.PointInTimeRecoveryDescription");
  if (!recovery) return Fail(recovery.error());
  observed.recovery = *std::move(recovery);
  return observed;
}

NextPass TableNotReady(Subject* subject, const std::string& reason, const std::string& message,
                       Duration poll = kPollStuckTable) {
  return After(subject->Report(false, reason, message), poll);
}

// A step that is refused holds up no other.
NextPass TakeSteps(Subject* subject, admin::Client* node, const std::vector<TableStep>& steps, const char* reason) {
  std::optional<Error> failure;
  for (const TableStep& step : steps) {
    const Result<Object> done = RunOnNode(node, step.operation, step.parameters);
    if (!done && !failure)
      failure = Error{done.error().code, fmt::format("cannot {}: {}", step.purpose, done.error().message)};
  }
  if (!failure) return TableNotReady(subject, reason, "the nodes " + steps.front().purpose, kPollAfterStep);
  if (failure->code == Errc::kConflict || MayPass(*failure))
    return TableNotReady(subject, "NodesBusy", failure->message, kPollChangingTable);
  return TableNotReady(subject, "NodeRefused", failure->message);
}

kube::json::array ListOfParts(const std::set<std::string>& parts) {
  kube::json::array list(parts.begin(), parts.end());
  return list;
}

NextPass ReleaseTable(Subject* subject) {
  return After(subject->WriteMetadata(WithFinalizer(subject->object(), kDeleteTableFinalizer, /*present=*/false)),
               std::nullopt);
}

}  // namespace

TableReconciler::TableReconciler(kube::RestClient* client, Logger log, NodeAdminOptions nodes)
    : ResourceReconciler(client, &DynamoTables(), std::move(log)), nodes_(std::move(nodes)) {}

Answer<std::vector<Object>> TableReconciler::OthersOfTheTable(const Object& resource) {
  auto all = client()->List(DynamoTables(), kube::NamespaceOf(resource));
  if (!all) return tl::unexpected(all.error());
  std::erase_if(all->items, [&resource](const Object& other) {
    return kube::UidOf(other) == kube::UidOf(resource) || kube::IsBeingDeleted(other) ||
           StringAt(other, "spec.cluster") != StringAt(resource, "spec.cluster") ||
           TableNameOf(other) != TableNameOf(resource);
  });
  std::ranges::sort(all->items, kube::IsOlder);
  return std::move(all->items);
}

Answer<bool> TableReconciler::IsRestoring(const Object& cluster) {
  if (StringAt(cluster, "status.restore.state") == "Pending") return true;
  const auto restores = UnendedRestores(kube::LiveReader(client()), kube::NamespaceOf(cluster));
  if (!restores) return tl::unexpected(restores.error());
  return std::ranges::count(*restores, kube::NameOf(cluster), &Job::cluster) > 0;
}

NextPass TableReconciler::Converge(Subject* subject, const Object& cluster, admin::Client* node,
                                   const ObservedTable& observed) {
  const Object resource = subject->object();
  const std::string cluster_id = StringAt(cluster, "status.clusterID");
  if (observed.table.empty()) {
    // An empty table would hide the loss from the application, and take the name from a restore.
    if (!StringAt(resource, "status.tableID").empty() && StringAt(resource, "status.clusterID") == cluster_id) {
      return TableNotReady(
          subject, "TableDeleted",
          "the table was deleted; restore it under its name, or for an empty table delete and apply this resource");
    }
    const Answer<bool> restoring = IsRestoring(cluster);
    if (!restoring) return tl::unexpected(restoring.error());
    if (*restoring)
      return TableNotReady(subject, kClusterRestoring, "a restore that has not ended may bring this table");
  }

  const TablePlan plan = PlanTable(resource, observed, StringAt(cluster, "spec.sites.name"));
  if (!plan.difference.empty()) return TableNotReady(subject, "TableDiffers", plan.difference);
  const bool is_done = plan.steps.empty() && plan.awaited.empty();
  // A part is on record before the table gets it, and stays there until the table has lost it.
  Object status{{"declared", ListOfParts(is_done ? PartsInSpec(resource) : DeclaredParts(resource))}};
  if (!observed.table.empty() && StringAt(observed.table, "TableStatus") != "DELETING") {
    status["tableID"] = StringAt(observed.table, "TableId");
    status["clusterID"] = cluster_id;
  }
  if (const auto written = subject->WriteStatus(status); !written) return tl::unexpected(written.error());

  if (is_done) {
    const std::string remark =
        plan.undeclared.empty() ? ""
                                : fmt::format("not in the spec, and left alone: {}", fmt::join(plan.undeclared, ", "));
    return After(subject->Report(true, "Ready", remark), kPollReadyTable);
  }
  const char* const reason = observed.table.empty() ? "Creating" : "Updating";
  if (plan.steps.empty()) return TableNotReady(subject, reason, plan.awaited, kPollChangingTable);
  if (const std::string paused = WhyPaused(cluster); !paused.empty())
    return TableNotReady(subject, kClusterPaused, paused);
  return TakeSteps(subject, node, plan.steps, reason);
}

NextPass TableReconciler::DeleteTable(Subject* subject, admin::Client* node, const ObservedTable& observed) {
  const Object resource = subject->object();
  // Another table may have the name by now, or this resource has never had one.
  const bool is_own =
      !observed.table.empty() && StringAt(observed.table, "TableId") == StringAt(resource, "status.tableID");
  if (!is_own || StringAt(observed.table, "TableStatus") == "DELETING") return ReleaseTable(subject);
  return TakeSteps(subject, node, PlanDeletion(resource, observed), "Deleting");
}

NextPass TableReconciler::Pass(Subject* subject) {
  const bool deletes_table = StringAt(subject->object(), "spec.deletionPolicy") == "Delete";
  const bool is_being_deleted = kube::IsBeingDeleted(subject->object());
  if (is_being_deleted && !deletes_table) return ReleaseTable(subject);
  if (!is_being_deleted) {
    const auto held = subject->WriteMetadata(WithFinalizer(subject->object(), kDeleteTableFinalizer, deletes_table));
    if (!held) return tl::unexpected(held.error());
  }

  const Object resource = subject->object();
  const auto others = OthersOfTheTable(resource);
  if (!others) return tl::unexpected(others.error());
  const auto nodes =
      FindJobNodes(kube::LiveReader(client()), kube::NamespaceOf(resource), StringAt(resource, "spec.cluster"));
  if (!nodes) return tl::unexpected(nodes.error());
  // A resource that is renamed in Git is created under the new name, and deleted under the old one.
  if (is_being_deleted && (!others->empty() || nodes->cluster.empty())) return ReleaseTable(subject);
  if (!others->empty() && kube::IsOlder(others->front(), resource))
    return TableNotReady(subject, "TableClaimed",
                         fmt::format("the older DynamoTable {} names the same table", kube::NameOf(others->front())));
  if (!nodes->unavailable.empty()) return TableNotReady(subject, "ClusterUnavailable", nodes->unavailable);
  if (const std::string paused = WhyPaused(nodes->cluster); is_being_deleted && !paused.empty())
    return TableNotReady(subject, kClusterPaused, paused);
  if (const Result<ClusterSpec> spec = ParseSpec(nodes->cluster); spec && spec->RunsEarlierRelease())
    return TableNotReady(subject, "NodesOutdated",
                         "a DynamoTable needs version 0.4: raise spec.version of the cluster");

  admin::Client node = nodes_.connect(NodeToAsk(nodes_, *nodes), nodes_.operation_timeout);
  const Result<ObservedTable> observed = ObserveTable(&node, resource);
  if (!observed)
    return TableNotReady(subject, MayPass(observed.error()) ? "NodeDown" : "NodeRefused", observed.error().message,
                         kPollChangingTable);
  return is_being_deleted ? DeleteTable(subject, &node, *observed)
                          : Converge(subject, nodes->cluster, &node, *observed);
}

}  // namespace dynamo::op

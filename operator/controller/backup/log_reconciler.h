// Makes the log of tables follow spec.backup.log of a DynamoCluster, and writes status.log and the condition
// LogCurrent. For a new cluster, it first looks for the log of a lost one (operator/cluster/predecessor.h).
//
// It runs beside the ClusterReconciler, so that a destination that does not answer delays no repair of the cluster.
// Both write only to the version of the resource that they have read.
#pragma once

#include <optional>
#include <string>

#include "common/kube/event_recorder.h"
#include "operator/cluster/backup_log.h"
#include "operator/cluster/predecessor.h"
#include "operator/controller/job_nodes.h"
#include "operator/controller/resource_reconciler.h"

namespace dynamo::op {

// Thread-safe for different keys.
class LogReconciler final : public kube::Reconciler {
 public:
  // `client` and `events` outlive this.
  LogReconciler(kube::RestClient* client, kube::EventRecorder* events, Logger log, NodeAdminOptions nodes)
      : client_(client), events_(events), log_(std::move(log)), nodes_(std::move(nodes)) {}

  kube::ReconcileResult Reconcile(const std::string& key) override;

 private:
  NextPass Pass(Subject* cluster);
  NextPass CheckDestination(Subject* cluster);
  kube::Answer<Verdict> Judge(const kube::Object& cluster) const;
  // Asks `node` for what the spec says, if `log` differs from that.
  NextPass Follow(Subject* cluster, const JobNodes& nodes, const NodeView& node, const admin::BackupLog& log);
  // As Change, and takes the log of the lost predecessor over if that is as it was before the restore.
  NextPass Succeed(Subject* cluster, const NodeView& node, const admin::BackupLog& log,
                   admin::BackupLogSettings change);
  NextPass Change(Subject* cluster, const NodeView& node, const admin::BackupLog& log,
                  const admin::BackupLogSettings& change);
  // `log`: nullopt if no node has told.
  NextPass Report(Subject* cluster, const kube::Condition& state, const std::optional<admin::BackupLog>& log);

  kube::RestClient* const client_;
  kube::EventRecorder* const events_;
  const Logger log_;
  const NodeAdminOptions nodes_;
};

}  // namespace dynamo::op

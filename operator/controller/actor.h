// Carries out one action of the planner. Each action is a single write, or several that can be
// repeated.
#pragma once

#include <functional>
#include <string>

#include "common/kube/event_recorder.h"
#include "operator/cluster/plan/planner.h"
#include "operator/controller/observer.h"

namespace dynamo::op {

Trouble TroubleOf(const kube::ApiError& error);
// Lasts until a user changes the resource, the objects or the permissions.
bool IsRefusal(const Trouble& trouble);
// Needs no user, unless it lasts: an error of the API server, or a pod or Kubernetes node that is about to change.
bool MayPass(const Trouble& trouble);

class Actor {
 public:
  // Generates random IDs for clusters and operations, in the form of UUIDs.
  using GenerateId = std::function<std::string()>;

  Actor(kube::RestClient* client, kube::EventRecorder* events, OperatorOptions options, GenerateId generate_id);

  // `object` is the resource as read in this reconciliation. Writes of its status depend on its
  // resourceVersion, so a concurrent change makes them fail.
  tl::expected<void, Trouble> Act(const Action& action, const kube::Object& object, const ClusterSpec& spec,
                                  const ClusterStatus& status, const Observed& observed);

 private:
  struct Pass;

  kube::RestClient* const client_;
  kube::EventRecorder* const events_;
  const OperatorOptions options_;
  const GenerateId generate_id_;
};

}  // namespace dynamo::op

// Renders the Deployment that runs dynamoctl trigger for a DynamoTrigger. All functions are pure.
#pragma once

#include <string>

#include "common/kube/kube_object.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {

const kube::Resource& DynamoTriggers();

inline constexpr int kTriggerStatusPort = 9090;
// Of a Secret that DynamoTriggers may send as headers; its value is "true".
inline constexpr char kHeadersLabel[] = "dynamo.internal/headers";

struct TriggerInput {
  kube::Object trigger;
  ClusterSpec cluster;
  std::string default_image;  // As in RenderInput.
  bool openshift = false;
  // Secrets. `login` has the fields of a binding; the others are empty if the trigger names none.
  kube::Object login, headers, authority;
  std::string uri;  // Of the cluster's HTTP port.
  int dynamodb_port = 0;
};

std::string TriggerDeploymentName(const kube::Object& trigger);
// The label selector of its pods.
std::string TriggerSelector(const kube::Object& trigger);
// The pods have the hash of their template in kAppliedAnnotation.
kube::Object RenderTriggerDeployment(const TriggerInput& input);

}  // namespace dynamo::op

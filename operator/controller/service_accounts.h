// What the operator does so that pods can log in by their service account; see docs/dev/service-accounts.md.
#pragma once

#include <optional>
#include <string>

#include "common/kube/rest_client.h"

namespace dynamo::op {

// Of a ServiceAccount: "NAMESPACE/NAME" of the DynamoUser whose address it takes.
inline constexpr char kUserAnnotation[] = "dynamo.internal/user";

// The section token_issuer of the users file of this DynamoCluster, with the present keys of the API server.
kube::Answer<kube::Object> ReadTokenIssuer(kube::RestClient* client, const kube::Object& cluster);

// Why the pods of a service account cannot log in, as a condition says it.
struct LoginObstacle {
  std::string reason, message;
};

// Pods wait for a ConfigMap that is missing, so a new one comes only once they can log in.
enum class MissingAddress : uint8_t { kIsCreated, kStaysMissing };

// Writes the ConfigMap ACCOUNT-dynamo beside each service account of the DynamoUser. `binding`: the cluster's Secret.
// Returns the first obstacle; it does not hold up the other accounts.
kube::Answer<std::optional<LoginObstacle>> WriteAddresses(kube::RestClient* client, const kube::Object& user,
                                                          const kube::Object& binding, MissingAddress missing);

}  // namespace dynamo::op

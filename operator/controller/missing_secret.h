// Checks the Secrets that nodes mount and the operator does not write: certificates from the user
// or cert-manager, and users.
#pragma once

#include <optional>
#include <string>

#include "common/kube/live_reader.h"
#include "operator/certificates/rotation.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {

// The message of the reason SecretInvalid.
std::string InvalidSecretText(const std::string& name, const Error& why);

// The first certificate exists and is valid for all these names.
bool HasNames(const std::string& certificate, const std::vector<std::string>& names);

// The first Secret that nodes cannot start with; nullopt: there is none. `cert_manager`: the API
// server supports cert-manager's Certificates. `moves_to_cert_manager`: the nodes' Secret still has
// certificates of the operator.
kube::Answer<std::optional<MissingSecret>> FindMissingSecret(const kube::LiveReader& reader, const ClusterSpec& spec,
                                                             const std::string& cluster_id, bool cert_manager,
                                                             bool moves_to_cert_manager, WallMicros now);

}  // namespace dynamo::op

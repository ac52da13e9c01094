// Fields of a resource that this version accepts and does not follow, because the operator decides them or nodes lack
// the feature. The CRD rejects them with the same words in new resources.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "common/kube/kube_object.h"

namespace dynamo::op {

// Names each such field, and what to use instead. `quorum` is the only one that nodes use by default.
std::vector<std::string> IgnoredFields(const kube::Object& object, int quorum);

// Nodes must not get the setting from spec.config: the operator, the Service, the probes or the NetworkPolicy rely on
// it.
bool IsDecidedSetting(const std::string& setting);
// All such settings, each with the value that it must have; empty: it has no fixed one.
std::vector<std::pair<std::string, std::string>> DecidedSettings();

}  // namespace dynamo::op

// Detects pods whose template is outdated.
//
// Each pod has an annotation with a hash of the spec's fields that it was created from. The hash
// does not cover what this operator's code renders from them, so an upgrade of the operator
// restarts no pods.
#pragma once

#include <string>

#include "operator/cluster/observed.h"
#include "operator/cluster/spec/spec.h"
#include "operator/cluster/status.h"

namespace dynamo::op {

inline constexpr char kTemplateAnnotation[] = "dynamo.internal/template";

// Fields that later versions add must change the hash only if they differ from their default.
std::string TemplateHashOf(const ClusterSpec& spec, const RackSpec& rack);

// The pod was created from an older spec. False if there is no pod, if its template is unknown, or if the spec is
// refused.
bool IsOutdated(const ClusterSpec& spec, const ClusterStatus& status, const NodeView& node);

}  // namespace dynamo::op

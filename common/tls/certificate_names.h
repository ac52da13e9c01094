// Names in certificates that identify members and administrators of a cluster:
//   dynamo://CLUSTER            any node of the cluster
//   dynamo://CLUSTER/NODE-ID    one node
//   dynamo://CLUSTER/admin      an administrator
//   dynamo://GROUP/site/NAME    any node of a site, toward the other sites of its group
#pragma once

#include <openssl/types.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/ids.h"

namespace dynamo {

struct ClusterName {
  enum class Kind { kAnyNode, kNode, kAdmin, kSite };
  std::string cluster;  // Usually the id of the cluster; never empty.
  Kind kind = Kind::kAnyNode;
  NodeId node;  // Set if kind is kNode. For kSite, IdOfSite.
  std::string site = {};

  friend bool operator==(const ClusterName&, const ClusterName&) = default;
};

// Nullopt: `uri` is not a name of this form.
std::optional<ClusterName> ParseClusterName(std::string_view uri);
std::string ToString(const ClusterName& name);

// All such names among the subject alternative names of a certificate.
std::vector<ClusterName> ClusterNamesOf(const X509* certificate);

// "/O=shop/CN=ann".
std::string SubjectOf(const X509* certificate);

// The alternative names that are URIs or host names, or else the subject, for a log line.
std::string DescribeNames(const X509* certificate);

}  // namespace dynamo

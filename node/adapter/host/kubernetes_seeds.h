// Seeds from the Kubernetes API: the pods behind a headless Service.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/kube/kube_config.h"
#include "common/kube/kube_object.h"

namespace dynamo {

struct KubernetesService {
  std::string namespace_;  // Empty: the pod's own namespace.
  std::string name;
};
// Parses "SERVICE" or "NAMESPACE/SERVICE". kInvalidArgument.
Result<KubernetesService> ParseKubernetesService(std::string_view text);

// Returns "address:port" of each endpoint, whether it is ready or not: while a cluster starts, no node is ready.
// The port is the slice's port named "peer", or else `peer_port`.
std::vector<std::string> PeersOf(const std::vector<kube::Object>& endpoint_slices, uint16_t peer_port);

// Queries the API server with the pod's service account, which needs permission to list EndpointSlices. Blocks
// for a few seconds at most. Reads its configuration and token anew for each query.
class KubernetesSeeds {
 public:
  using FindConfig = std::function<Result<kube::KubeConfig>()>;
  KubernetesSeeds(KubernetesService service, uint16_t peer_port, FindConfig find_config);

  // kUnavailable; kNotFound: not running in a pod. The message says what to do.
  Result<std::vector<std::string>> LookUp() const;

 private:
  KubernetesService service_;
  uint16_t peer_port_;
  FindConfig find_config_;
};

}  // namespace dynamo

// The restores that have begun on a cluster's data, in the ConfigMap CLUSTER-restores. A DynamoRestore that is created
// again from Git has neither the status nor the annotations of its first run, and would take back all later changes.
#pragma once

#include <optional>
#include <string>

#include "common/kube/live_reader.h"
#include "common/kube/rest_client.h"
#include "operator/cluster/spec/job.h"

namespace dynamo::op {

class RestoreLog {
 public:
  // `client` outlives this. `cluster`: a DynamoCluster.
  RestoreLog(kube::RestClient* client, kube::Object cluster) : client_(client), cluster_(std::move(cluster)) {}

  // Notes the restore, unless another resource with its name and spec has been noted for the same data. Returns the
  // time of that one. A cluster with spec.restoreFrom goes on with the data of the earlier ones. kInvalid: the
  // ConfigMap belongs to something else.
  kube::Answer<std::optional<std::string>> Claim(const Job& job);
  struct Source {
    std::string url, backup, time;  // See RestorePoint.
  };
  // The backup of which a first restore may have written objects to this data; nullopt: none has.
  kube::Answer<std::optional<Source>> FirstSource();
  // Notes that the first restore `job` is about to write what it has chosen.
  kube::Answer<void> ClaimFirst(const Job& job);
  // Forgets the restore, which has changed nothing.
  kube::Answer<void> Release(const Job& job);

 private:
  // Empty: there is none yet.
  kube::Answer<kube::Object> Read();
  // Merges `data` into `log`, which Read has returned.
  kube::Answer<void> Write(const kube::Object& log, kube::Object data);

  kube::RestClient* const client_;
  const kube::Object cluster_;
};

// As RestoreLog::FirstSource, but a ConfigMap that belongs to something else counts as empty.
kube::Answer<std::optional<RestoreLog::Source>> ReadFirstSource(const kube::LiveReader& reader,
                                                                const std::string& namespace_,
                                                                const std::string& cluster,
                                                                const std::string& cluster_id);

// Gives the log of the cluster these owners, if there is a log. It must live as long as the cluster's volumes.
kube::Answer<void> SetOwnersOfRestoreLog(kube::RestClient* client, const std::string& namespace_,
                                         const std::string& cluster, kube::json::array owners);

}  // namespace dynamo::op

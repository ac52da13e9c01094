// Leader election between several replicas of a program, by a Lease, like client-go's.
#pragma once

#include <string>

#include "common/base/log.h"
#include "common/base/metrics.h"
#include "common/kube/rest_client.h"

namespace dynamo::kube {

class LeaderElector {
 public:
  struct Options {
    std::string namespace_, name;
    std::string identity;  // Of this replica. Must be unique, also across restarts.
    Duration lease = std::chrono::seconds(15);
    Duration renew_within = std::chrono::seconds(10);  // After this time without a renewal the leadership is given up.
    Duration retry = std::chrono::seconds(2);
  };

  // Requests of `client` must end within lease - renew_within.
  LeaderElector(RestClient* client, Logger log, Metrics* metrics, Options options);

  // Blocks until this replica is the leader; false: stopped.
  bool Acquire(StopFlag& stop);
  // Renews the lease until stopped (true) or until it is lost (false).
  bool Hold(StopFlag& stop);
  // Releases the lease, so that another replica can become the leader at once.
  void Release();

  // Tries once to acquire or renew the lease; true: this replica holds it. For tests and the
  // functions above.
  bool TryOnce();

 private:
  bool TryBefore(TimePoint end);
  Object Spec(int64_t transitions) const;
  bool MayTake(const Object& lease);

  RestClient* const client_;
  const Logger log_;
  Gauge* const master_;
  const Options options_;
  TimePoint renewed_at_;  // Time of the request: the lease starts then at the earliest.
  // Last seen record of another holder, and when it was seen. Clocks of different hosts are never
  // compared.
  std::string seen_;
  TimePoint seen_at_;
  bool leads_ = false;
};

}  // namespace dynamo::kube

// The seed port: addresses of first peers. Seeds are only needed to start gossip (Dynamo section 4.8.2).
#pragma once

#include <string>
#include <vector>

#include "common/base/result.h"
#include "node/env/async/async.h"

namespace dynamo {

class SeedSource {
 public:
  virtual ~SeedSource() = default;
  // Returns peer addresses as "host:port"; this node's own may be among them. Called again, with back-off,
  // until the node knows a peer.
  virtual Async<Result<std::vector<std::string>>> Resolve() = 0;
};

}  // namespace dynamo

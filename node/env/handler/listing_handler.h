// The interface through which the client APIs list buckets and keys. Each shard has an instance.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"
#include "node/env/async/async.h"

namespace dynamo {

struct ListRequest {
  std::string type;
  std::string bucket;               // Whose keys are listed; empty: the buckets of the type.
  std::string after;                // `through` of the page before; empty: from the beginning.
  std::optional<Duration> timeout;  // For this page.
};

struct NamePage {
  // Keys are in byte order, buckets in an order of their own, short ones first. May be empty though there are more.
  std::vector<std::string> names;
  bool more = false;
  std::string through;  // To go on, pass it as `after`.
  // No majority of the owners of some partition has answered, so acknowledged names may be missing.
  bool no_majority = false;
};

// A listing is a sequence of independent pages: nothing of it is kept between them, so that a slow client costs
// nothing, and whoever stops asking has ended it. A name that exists from the first page to the last is found exactly
// once, whatever happens to the ring meanwhile; one that comes or goes meanwhile may be found.
class ListingHandler {
 public:
  virtual ~ListingHandler() = default;

  // kInvalidArgument: empty type. kNotFound: no such bucket type. kTimeout. kUnavailable: this node has not joined a
  // cluster, no owner of some partition is up, or the names are still being collected (the message says how far that
  // is).
  virtual Async<Result<NamePage>> List(ListRequest request) = 0;
};

}  // namespace dynamo

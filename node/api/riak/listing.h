// A listing of keys or buckets, read page by page for both client APIs.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "node/api/api_env.h"
#include "node/env/async/async.h"
#include "node/env/handler/listing_handler.h"

namespace dynamo {

class Listing {
 public:
  // Whether the response can say that names may be missing. If it cannot, such a listing of a consistent type fails.
  enum class Gaps : uint8_t { kUnmarked, kMarked };

  // `env` outlives this. The timeout of `request` is that of the whole listing; nullopt: no limit.
  Listing(const ApiEnv* env, ListRequest request, Gaps gaps = Gaps::kUnmarked);

  // The next names; may be none though there are more. Errors are those of ListingHandler; kTimeout also if the time
  // of the whole listing is over.
  Async<Result<std::vector<std::string>>> Next();
  // Whether Next has returned the last names.
  bool ended() const { return ended_; }
  // As in NamePage, of any page so far.
  bool no_majority() const { return no_majority_; }

 private:
  const ApiEnv* env_;
  ListRequest request_;
  Gaps gaps_;
  std::optional<std::chrono::steady_clock::time_point> deadline_;
  bool ended_ = false, no_majority_ = false;
};

}  // namespace dynamo

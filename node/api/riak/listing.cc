#include "node/api/riak/listing.h"

#include <utility>

#include "common/base/error_phrases.h"

namespace dynamo {

Listing::Listing(const ApiEnv* env, ListRequest request, Gaps gaps)
    : env_(env), request_(std::move(request)), gaps_(gaps) {
  if (request_.timeout) deadline_ = std::chrono::steady_clock::now() + *request_.timeout;
}

Async<Result<std::vector<std::string>>> Listing::Next() {
  if (deadline_) {
    const auto left = std::chrono::duration_cast<Duration>(*deadline_ - std::chrono::steady_clock::now());
    if (left <= Duration::zero()) co_return Fail(Errc::kTimeout, "the listing is incomplete; request a longer timeout");
    request_.timeout = left;
  }
  auto page = co_await env_->listings->List(request_);
  if (!page) co_return Fail(std::move(page.error()));
  if (page->no_majority && gaps_ == Gaps::kUnmarked && env_->redis->IsConsistent(request_.type))
    co_return Fail(Errc::kUnavailable,
                   std::string(phrase::kNoMajority) + " of some keys answers, so the listing may lack names");
  request_.after = std::move(page->through);
  ended_ = !page->more;
  no_majority_ |= page->no_majority;
  co_return std::move(page->names);
}

}  // namespace dynamo

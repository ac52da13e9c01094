// A handler of listings that returns the pages set by a test.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/env/handler/listing_handler.h"

namespace dynamo {

class FakeListingHandler : public ListingHandler {
 public:
  using Names = std::vector<std::string>;

  Async<Result<NamePage>> List(ListRequest request) override {
    const size_t at = request.after.empty() ? 0 : std::stoul(request.after);
    last = std::move(request);
    ++requests;
    // Ends after all, so that a test fails instead of hanging.
    if (endless) co_return NamePage{*endless, requests < kEndless, std::to_string(at + 1)};
    if (pages.empty()) co_return NamePage{};
    const Result<Names>& page = pages.at(at);
    if (!page) co_return Fail(page.error());
    co_return NamePage{*page, at + 1 < pages.size(), std::to_string(at + 1), at == page_without_majority};
  }

  std::vector<Result<Names>> pages;  // An error can be the last one only.
  static constexpr size_t kEndless = 10'000'000;
  std::optional<Names> endless;  // If set, each of kEndless pages.
  std::optional<size_t> page_without_majority;
  ListRequest last;
  size_t requests = 0;
};

}  // namespace dynamo

#include "node/protocol/parsing_cost.h"

#include <gtest/gtest.h>

#include <string>

#include "node/protocol/messages.h"

namespace dynamo {
namespace {

constexpr size_t kCostMax = 1u << 20;

Errc CostCheckOf(const peer::Request& request, const std::string& more = "") {
  const Status checked = CheckParsingCost(request.SerializeAsString() + more, kCostMax);
  return checked ? Errc{} : checked.error().code;
}

TEST(ParsingCost, DoesNotCountTheBytesOfValues) {
  peer::Request request;
  // The value looks like many fields.
  request.mutable_site_put()->add_objects()->add_parts(std::string(4 * kCostMax, '\x08'));
  EXPECT_TRUE(CheckParsingCost(request.SerializeAsString(), kCostMax));
}

TEST(ParsingCost, CountsMessagesStringsAndUnknownFields) {
  peer::Request objects, parts;
  peer::SiteObject* const object = parts.mutable_site_put()->add_objects();
  std::string unknown;
  for (int i = 0; i < 50'000; ++i) {
    objects.mutable_site_put()->add_objects();
    object->add_parts();
    unknown += "\xf8\x7f\x01";  // Field 2047.
  }
  EXPECT_EQ(CostCheckOf(objects), Errc::kTooLarge);
  EXPECT_EQ(CostCheckOf(parts), Errc::kTooLarge);
  EXPECT_EQ(CostCheckOf({}, unknown), Errc::kTooLarge);
}

TEST(ParsingCost, RejectsEachBeginningOfARequest) {
  peer::Request request;
  peer::SiteObject* const object = request.mutable_site_put()->add_objects();
  object->set_key("key");
  object->set_proved(1u << 20);
  const std::string whole = request.SerializeAsString();
  for (size_t size = 1; size < whole.size(); ++size)
    EXPECT_FALSE(CheckParsingCost(whole.substr(0, size), kCostMax)) << size;
}

}  // namespace
}  // namespace dynamo

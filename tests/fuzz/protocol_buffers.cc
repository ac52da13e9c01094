// Arbitrary input at the Protocol Buffers port: all answers must be complete frames.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/api/riak/pb/pb_api.h"
#include "node/api/riak/pb/pb_codec.h"
#include "tests/fuzz/api_harness.h"
#include "tests/unit/api/fake_crdt_handler.h"
#include "tests/unit/api/fake_listing_handler.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dynamo;
  FakeHandler handler;
  FixedRandom random;
  ApiLimits limits;
  limits.object_bytes_max = 1024;
  handler.get_reply = GetReply{MakeObject({MakeSibling(1, "milk"), MakeSibling(2, "bread")}), "token", {}};

  FakeCrdtHandler data_handler;
  data_handler.Has({CrdtType::kSet, 0, {"milk", "bread"}});
  ApiEnv env{&handler, &random, nullptr, limits, "node-1"};
  env.data = &data_handler;
  FakeListingHandler listings;
  listings.pages = {FakeListingHandler::Names{"milk", "bread"}, FakeListingHandler::Names{},
                    FakeListingHandler::Names{"}\xff"}};
  env.listings = &listings;

  const auto serve = [&](std::shared_ptr<Connection> connection) { return ServePb(std::move(connection), env); };
  std::string answer = TalkTo(serve, {reinterpret_cast<const char*>(data), size});
  while (!answer.empty()) {
    DYNAMO_CHECK(answer.size() > kPbLengthBytes);
    const auto length = ParsePbLength(answer.substr(0, kPbLengthBytes), 1u << 20);
    DYNAMO_CHECK(length.has_value() && answer.size() >= kPbLengthBytes + *length);
    answer.erase(0, kPbLengthBytes + *length);
  }
  return 0;
}

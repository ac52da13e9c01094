// Arbitrary input at the HTTP port: all answers must be HTTP.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/api/riak/http/http_api.h"
#include "tests/fuzz/api_harness.h"
#include "tests/unit/api/fake_crdt_handler.h"
#include "tests/unit/api/fake_listing_handler.h"
#include "tests/unit/api/fake_redis_handler.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dynamo;
  FakeHandler handler;
  FixedRandom random;
  Metrics metrics;
  ApiLimits limits;
  limits.object_bytes_max = 1024;
  limits.header_bytes_max = 2048;
  handler.get_reply = GetReply{MakeObject({MakeSibling(1, "milk"), MakeSibling(2, "bread")}), "token", {}};
  FakeCrdtHandler data_handler;
  data_handler.Has({CrdtType::kSet, 0, {"milk", "\xff"}});
  ApiEnv env{&handler, &random, &metrics, limits, "node-1"};
  env.data = &data_handler;
  FakeListingHandler listings;
  listings.pages = {FakeListingHandler::Names{"milk", "bread"}, FakeListingHandler::Names{},
                    FakeListingHandler::Names{"}\xff"}};
  env.listings = &listings;
  FakeRedisHandler redis_handler;
  env.redis = &redis_handler;
  HttpApi api(env);

  const auto serve = [&](std::shared_ptr<Connection> connection) {
    return ServeHttp(std::move(connection), limits,
                     [&api](HttpRequest request) { return api.Answer(std::move(request)); });
  };
  const std::string answer = TalkTo(serve, {reinterpret_cast<const char*>(data), size});
  DYNAMO_CHECK(answer.empty() || answer.starts_with("HTTP/1.1 "));
  for (const auto& put : handler.puts) DYNAMO_CHECK(put.content.value.size() <= limits.object_bytes_max);
  for (const auto& update : data_handler.updates) DYNAMO_CHECK(!update.key.key.empty());
  return 0;
}

// The HTTP API with a FakeHandler.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "node/api/riak/http/http_api.h"
#include "tests/unit/api/fake_crdt_handler.h"
#include "tests/unit/api/fake_handler.h"
#include "tests/unit/api/fake_listing_handler.h"
#include "tests/unit/api/fake_redis_handler.h"

namespace dynamo {

class HttpApiTest : public testing::Test {
 protected:
  using Headers = std::vector<std::pair<std::string, std::string>>;

  HttpResponse Ask(boost::beast::http::verb method, const std::string& target, const Headers& headers = {},
                   std::string body = {}) {
    HttpRequest request(method, target, 11);
    for (const auto& [name, value] : headers) request.insert(name, value);
    request.body() = std::move(body);
    return RunNow(api_.Answer(std::move(request))).response;
  }
  HttpResponse Put(const std::string& target, Headers headers = {}, std::string body = "v") {
    headers.emplace_back("Content-Type", "text/plain");
    return Ask(boost::beast::http::verb::put, target, headers, std::move(body));
  }
  void HandlerHas(std::vector<Sibling> siblings) {
    handler_.get_reply = GetReply{MakeObject(std::move(siblings)), "token", {NodeId{7}, {NodeId{7}, NodeId{8}}}};
  }

  ApiEnv Env() {
    ApiEnv env{&handler_, &random_, &metrics_, {}, "node-1"};
    env.data = &data_;
    env.listings = &listings_;
    env.redis = &redis_;
    return env;
  }

  FakeHandler handler_;
  FakeCrdtHandler data_;
  FakeListingHandler listings_;
  FakeRedisHandler redis_;
  FixedRandom random_;
  Metrics metrics_;
  HttpApi api_{Env()};
};

}  // namespace dynamo

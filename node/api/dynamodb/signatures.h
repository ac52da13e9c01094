// Finds the user of a request by its signature (AWS Signature Version 4). One for each shard.
#pragma once

#include <map>
#include <string>

#include "common/base/mac.h"
#include "node/api/dynamodb/request.h"
#include "node/api/http/http_server.h"

namespace dynamo::dynamodb {

class Signatures {
 public:
  // `env` outlives it.
  explicit Signatures(const ApiEnv* env) : env_(env) {}

  // Without users, any signature or none is accepted; while the node is closing, any but a user's. Without the body,
  // all but the signature's value is checked.
  Result<Caller> Verify(const HttpRequest& request, bool has_body);

 private:
  static constexpr size_t kKeysMax = 1024;

  const ApiEnv* env_;
  std::map<std::string, MacKey> signing_keys_;  // By scope and secret.
};

}  // namespace dynamo::dynamodb

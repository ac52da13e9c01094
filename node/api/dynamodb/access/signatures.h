// Finds the user of a request by its signature (AWS Signature Version 4). One for each shard.
#pragma once

#include <map>
#include <memory>
#include <optional>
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
  // all but the signature's value is checked. The caller has `requester`, with its user and key.
  Result<Caller> Verify(const HttpRequest& request, bool has_body, Requester requester);
  // Of the request's signature, valid or not.
  static std::string_view KeyIdOf(const HttpRequest& request);

 private:
  static constexpr size_t kSignersMax = 4096;

  // An access key or temporary credentials, as they were found in the present users.
  struct Signer {
    const User* user;
    std::string secret;
    std::string fingerprint;
    std::string session_token = {};
    std::shared_ptr<const Session> session = nullptr;
    std::map<std::string, MacKey, std::less<>> signing_keys = {};  // By scope.

    const MacKey& SigningKey(std::string_view scope);
  };

  // nullptr: no user has these credentials. The result is valid until the next call.
  Signer* FindSigner(std::string_view key_id, const HttpRequest& request);
  std::optional<Signer> NewSigner(std::string_view key_id, std::string_view session_token) const;

  const ApiEnv* env_;
  std::shared_ptr<const Users> users_;                  // That the signers are of.
  std::map<std::string, Signer, std::less<>> signers_;  // By the id of the key.
};

}  // namespace dynamo::dynamodb

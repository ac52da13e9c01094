// Posts events to the URL of a trigger.
#pragma once

#include "common/http/curl_client.h"
#include "tools/dynamoctl/triggers/events.h"

namespace dynamo::ctl {

struct ReceiverAddress {
  Url server;          // Without a path.
  std::string target;  // The path and the query, as they were given.
  http::Headers headers = {};
  std::string authorities = {};  // PEM, beside those of the system.
  Duration timeout{0};
  AnswerRules rules = {};
};

// Sets the server and the target. kInvalidArgument.
Result<ReceiverAddress> ParseReceiverUrl(std::string_view url);
// `given`: "NAME: VALUE". Each file of the folder, unless that is empty, is a header of its name. kInvalidArgument,
// kNotFound. No message has a value.
Result<http::Headers> ReadHeaders(const std::vector<std::string>& given, const std::string& folder);

// One connection.
class Receiver {
 public:
  // `address` outlives it.
  explicit Receiver(const ReceiverAddress* address);

  Verdict Post(const EventBatch& batch);

 private:
  const ReceiverAddress* address_;
  http::Client client_;
};

}  // namespace dynamo::ctl

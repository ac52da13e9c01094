// The DynamoDB API. An item has the partition key `pk`, the sort key `sk` and the string `v`.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>

#include "common/aws/aws_signature.h"
#include "common/base/bytes.h"
#include "tools/bench/http_framing.h"
#include "tools/bench/workload.h"

namespace dynamo::bench {
namespace {

class Dynamodb : public HttpFraming {
 public:
  Dynamodb(TableWorkload table, User user) : table_(std::move(table)), user_(std::move(user)) {}

  Status Greet(const Ask& ask) override {
    if (std::exchange(has_table_, true) || Tell(ask, Call("DescribeTable", ""))) return {};
    return Tell(ask, Call("CreateTable",
                          R"(,"BillingMode":"PAY_PER_REQUEST","KeySchema":[{"AttributeName":"pk","KeyType":"HASH"},)"
                          R"({"AttributeName":"sk","KeyType":"RANGE"}],"AttributeDefinitions":[)"
                          R"({"AttributeName":"pk","AttributeType":"S"},{"AttributeName":"sk","AttributeType":"S"}])"));
  }

  std::string Get(std::string_view key) const override {
    if (table_.query_items == 0)
      return Call("GetItem", fmt::format(R"(,"ConsistentRead":{},"Key":{{{}}})", table_.consistent_reads, KeyOf(key)));
    const uint64_t first = NumberOfKey(key) / table_.query_items * table_.query_items;
    return Call(
        "Query",
        fmt::format(R"(,"ConsistentRead":{},"Limit":{},"KeyConditionExpression":"pk = :p AND sk >= :s",)"
                    R"("ExpressionAttributeValues":{{":p":{{"S":"{}"}},":s":{{"S":"{}"}}}})",
                    table_.consistent_reads, table_.query_items, first / table_.collection_items, KeyName(first)));
  }
  std::string Put(std::string_view key, std::string_view value) const override {
    return Call("PutItem", ItemOf(key, value));
  }
  std::string PutIfAbsent(std::string_view key, std::string_view value) const override {
    return Call("PutItem", ItemOf(key, value) + R"json(,"ConditionExpression":"attribute_not_exists(pk)")json");
  }
  std::string Increment(std::string_view key) const override {
    return Call("UpdateItem", fmt::format(R"(,"Key":{{{}}},"UpdateExpression":"ADD n :one",)"
                                          R"("ExpressionAttributeValues":{{":one":{{"N":"1"}}}})",
                                          KeyOf(key)));
  }

  std::optional<std::string> ErrorIn(std::string_view response) const override {
    if (StatusOf(response) == "200") return std::nullopt;
    return fmt::format("{} {}", StatusOf(response), BodyOf(response));
  }
  bool IsMiss(std::string_view response) const override { return response.find(R"("pk":)") == std::string_view::npos; }

 private:
  std::string KeyOf(std::string_view key) const {
    return fmt::format(R"("pk":{{"S":"{}"}},"sk":{{"S":"{}"}})", NumberOfKey(key) / table_.collection_items, key);
  }

  // Base64 makes text of the random bytes.
  std::string ItemOf(std::string_view key, std::string_view value) const {
    return fmt::format(R"(,"Item":{{{},"v":{{"S":"{}"}}}})", KeyOf(key), Base64Encode(value).substr(0, value.size()));
  }

  std::string Call(std::string_view operation, std::string_view members) const {
    constexpr std::string_view kSigned = "host;x-amz-date;x-amz-target";
    const std::string body = fmt::format(R"({{"TableName":{}{}}})", Quoted(table_.name), members);
    if (const std::time_t now = std::time(nullptr); now != std::exchange(second_, now)) {
      time_ = fmt::format("{:%Y%m%dT%H%M%SZ}", fmt::gmtime(now));
      scope_ = time_.substr(0, time_.find('T')) + "/us-east-1/dynamodb/aws4_request";
      key_ = AwsSigningKey(user_.password, scope_);
    }
    // Other servers ask for the form of a signature even if they do not check it.
    std::string signature(64, '0');
    if (!user_.name.empty()) {
      signature =
          AwsSignature(*key_, time_, scope_,
                       fmt::format("POST\n/\n\nhost:dynamo\nx-amz-date:{}\nx-amz-target:DynamoDB_20120810.{}\n\n{}\n{}",
                                   time_, operation, kSigned, ToHex(Sha256Of(body))));
    }
    return fmt::format(
        "POST / HTTP/1.1\r\nHost: dynamo\r\nContent-Type: application/x-amz-json-1.0\r\nX-Amz-Date: "
        "{}\r\nX-Amz-Target: DynamoDB_20120810.{}\r\nAuthorization: AWS4-HMAC-SHA256 Credential={}/{}, "
        "SignedHeaders={}, Signature={}\r\nContent-Length: {}\r\n\r\n{}",
        time_, operation, user_.name.empty() ? "none" : user_.name, scope_, kSigned, signature, body.size(), body);
  }

  TableWorkload table_;
  User user_;
  bool has_table_ = false;
  // What the requests of one second share.
  mutable std::time_t second_ = 0;
  mutable std::string time_, scope_;
  mutable std::optional<MacKey> key_;
};

}  // namespace

std::unique_ptr<Protocol> DynamodbProtocol(TableWorkload table, User user) {
  return std::make_unique<Dynamodb>(std::move(table), std::move(user));
}

}  // namespace dynamo::bench

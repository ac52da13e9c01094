// The DynamoDB API. An item has the partition key `pk`, the sort key `sk` and the string `v`.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <random>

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
  std::string Put(std::string_view key, std::string_view value) const override { return Write(key, value, ""); }
  std::string PutIfAbsent(std::string_view key, std::string_view value) const override {
    return Write(key, value, R"json(,"ConditionExpression":"attribute_not_exists(pk)")json");
  }
  std::string Increment(std::string_view key) const override {
    return Call("UpdateItem", fmt::format(R"(,"Key":{{{}}},"UpdateExpression":"ADD n :one",)"
                                          R"("ExpressionAttributeValues":{{":one":{{"N":"1"}}}})",
                                          KeyOf(key)));
  }

  std::optional<std::string> ErrorIn(std::string_view response) const override {
    if (table_.batch_items > 0 && response.find("PutRequest") != std::string_view::npos) return "unprocessed items";
    if (StatusOf(response) == "200") return std::nullopt;
    return fmt::format("{} {}", StatusOf(response), BodyOf(response));
  }
  bool IsMiss(std::string_view response) const override { return response.find(R"("pk":)") == std::string_view::npos; }

 private:
  // `part`: the further items of a write share its collection, unless each item has one of its own.
  std::string KeyOf(std::string_view key, size_t part = 0) const {
    const std::string mark(part, '+');
    return fmt::format(R"("pk":{{"S":"{}{}"}},"sk":{{"S":"{}{}"}})", NumberOfKey(key) / table_.collection_items,
                       table_.collection_items == 1 ? mark : "", key, mark);
  }

  std::string Write(std::string_view key, std::string_view value, std::string_view condition) const {
    // Base64 makes text of the random bytes.
    const std::string text = Base64Encode(value).substr(0, value.size()), table = Quoted(table_.name);
    const auto item = [&](size_t part) {
      return fmt::format(R"("Item":{{{},"v":{{"S":"{}"}}}})", KeyOf(key, part), text);
    };
    std::string list;
    for (size_t part = 0; part < table_.batch_items; ++part)
      list += fmt::format(R"(,{{"PutRequest":{{{}}}}})", item(part));
    for (size_t part = 0; part < table_.transaction_items; ++part)
      list += fmt::format(R"(,{{"Put":{{"TableName":{},{}{}}}}})", table, item(part), condition);
    if (list.empty()) return Call("PutItem", fmt::format(",{}{}", item(0), condition));
    if (table_.batch_items > 0)
      return Post("BatchWriteItem", fmt::format(R"({{"RequestItems":{{{}:[{}]}}}})", table, list.substr(1)));
    // The SDKs give each transaction a token.
    return Post("TransactWriteItems",
                fmt::format(R"({{"ClientRequestToken":"{}","TransactItems":[{}]}})", ++token_, list.substr(1)));
  }

  std::string Call(std::string_view operation, std::string_view members) const {
    return Post(operation, fmt::format(R"({{"TableName":{}{}}})", Quoted(table_.name), members));
  }

  std::string Post(std::string_view operation, const std::string& body) const {
    constexpr std::string_view kSigned = "host;x-amz-date;x-amz-target";
    if (const std::time_t now = std::time(nullptr); now != std::exchange(second_, now)) {
      time_ = fmt::format("{:%Y%m%dT%H%M%SZ}", fmt::gmtime(now));
      // No site can have this name, so the region means the site that gets the request.
      scope_ = time_.substr(0, time_.find('T')) + "/no_site/dynamodb/aws4_request";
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
  mutable uint64_t token_ = uint64_t{std::random_device()()} << 32;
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

#include "tools/dynamoctl/tables/table_client.h"

#include <fmt/format.h>
#include <zlib.h>

#include <boost/json/parser.hpp>
#include <boost/json/serialize.hpp>
#include <deque>
#include <future>

#include "common/base/small_file.h"
#include "common/base/text.h"
#include "node/core/table/definition.h"
#include "tools/dynamoctl/object_client.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

// For a node that does not name its region. No site can have this name, so it means the site that gets the request.
constexpr char kRegionOfNoSite[] = "no_site";

// The detail of an error.
struct Refusal {
  std::string exception;
};

std::string Variable(const char* name, std::string_view otherwise) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): no other thread runs yet.
  return std::string(value == nullptr || Trimmed(value).empty() ? otherwise : Trimmed(value));
}

// AWS's hosts are named dynamodb.REGION.DOMAIN, and its regions end with a digit.
std::string RegionOf(const std::string& host) {
  const size_t begin = host.find('.') + 1, end = host.find('.', begin);
  if (host.starts_with("dynamodb") && end != std::string::npos && IntegerIn<int>(host.substr(end - 1, 1)))
    return host.substr(begin, end - begin);
  return Variable("AWS_REGION", Variable("AWS_DEFAULT_REGION", "us-east-1"));
}

Errc CodeOfException(int status, std::string_view type) {
  if (type == "ValidationException" || type == "SerializationException" || status == 413) return Errc::kCorrupt;
  if (type == "ResourceNotFoundException") return Errc::kNotFound;
  for (const std::string_view passing :
       {"Throttling", "ProvisionedThroughput", "RequestLimit", "TransactionConflict"}) {
    if (type.starts_with(passing)) return Errc::kOverloaded;
  }
  return status >= 500 || status == 429 ? Errc::kUnavailable : Errc::kUnsupported;
}

std::string ExceptionIn(const json::value& refusal) {
  const std::string type = StringIn(refusal, "__type");
  return type.substr(type.find('#') + 1);
}

std::string RefusalText(int status, const json::value& refusal) {
  if (const std::string type = ExceptionIn(refusal); !type.empty())
    return fmt::format("{}: {}{}", type, StringIn(refusal, "message"), StringIn(refusal, "Message"));
  return fmt::format("HTTP status {}, {}", status,
                     status == 413 ? "the request is too large for a proxy" : "without an answer of the DynamoDB API");
}

// Also checks that the port is the node's: an emulator or the old server often has the usual port on the node's host.
Result<std::string> RegionOfNode(const Settings& settings, const TableAddress& address) {
  constexpr size_t kHealthBytesMax = 1u << 20;
  const auto refuse = [](Errc code, const std::string& why) {
    return Fail(code, why + "; specify the node's DynamoDB port with --dynamodb-port");
  };
  const std::string port = fmt::format("the port {} at {}", address.server.port, address.server.host);
  const Result<http::Answer> answer =
      admin::HttpClient({address.server.text(), address.tls})
          .SendWithin({"GET", "/", {}, ""}, admin::HttpClient::kSilenceMax, kHealthBytesMax);
  if (!answer) return refuse(answer.error().code, answer.error().message);
  const json::value health = ParseDocument(answer->body).value_or(nullptr);
  const std::string name = StringIn(health, "node");
  if (!answer->ok() || name.empty()) {
    const std::string type = ExceptionIn(health), why = RefusalText(answer->status, health);
    if (const Errc code = CodeOfException(answer->status, type); IsTransient(code))
      return type.empty() ? refuse(code, port + " answers with " + why) : Fail(code, port + " answers with " + why);
    return refuse(Errc::kInvalidArgument, fmt::format("{} does not answer as a node does ({})", port, why));
  }
  // Without the user: basic authentication would send the secret of the access key.
  ObjectClient node({settings.http.url, address.tls});
  if (!node.IsOfAnotherCluster(name, StringIn(health, "nodeID"))) {
    const std::string region = StringIn(health, "region");
    return region.empty() ? kRegionOfNoSite : region;
  }
  return refuse(Errc::kInvalidArgument, fmt::format("{} belongs to the node {} of another cluster than --http {}", port,
                                                    name, settings.http.url));
}

}  // namespace

const json::value& MemberOf(const json::value& object, std::string_view name) {
  static const json::value kAbsent;
  const json::value* const member = object.is_object() ? object.get_object().if_contains(name) : nullptr;
  return member != nullptr ? *member : kAbsent;
}

const json::array& ArrayIn(const json::value& object, std::string_view name) {
  static const json::array kEmpty;
  const json::array* const array = MemberOf(object, name).if_array();
  return array != nullptr ? *array : kEmpty;
}

std::string StringIn(const json::value& object, std::string_view name) {
  const json::string* const text = MemberOf(object, name).if_string();
  return text != nullptr ? std::string(*text) : "";
}

Result<json::value> ParseDocument(std::string_view text) {
  json::parse_options options;
  options.max_depth = 128;
  boost::system::error_code error;
  json::parser parser({}, options);
  const size_t read = parser.write(text, error);
  if (error) return Fail(Errc::kCorrupt, fmt::format("it is not JSON: {} at byte {}", error.message(), read + 1));
  json::value document = parser.release();
  if (document.is_object()) return document;
  return Fail(Errc::kCorrupt, "it is no JSON object");
}

Result<TableAddress> AddressOfTable(Url server, admin::Credentials with, std::string table) {
  AwsKeys keys{Variable("AWS_ACCESS_KEY_ID", "none"), Variable("AWS_SECRET_ACCESS_KEY", "none"),
               Variable("AWS_SESSION_TOKEN", "")};
  if (!with.user.empty()) {
    Result<std::string> secret = ReadPassword(with.password_file);
    if (!secret) return Fail(std::move(secret.error()));
    keys = {std::string(Trimmed(with.user)), std::string(Trimmed(*secret)), ""};
    with.user.clear();
  }
  std::string region = RegionOf(server.host);
  return TableAddress{std::move(server), std::move(with), std::move(keys), std::move(region), std::move(table)};
}

bool IsTableUrl(std::string_view source) {
  const std::string text = ToLower(Trimmed(source));
  return text.starts_with("dynamodb://") || text.starts_with("dynamodbs://");
}

Result<TableAddress> AddressOfSource(const admin::Endpoint& source) {
  std::string_view rest = Trimmed(source.url);
  const bool asks_for_tls = SameWord(rest.substr(0, rest.find(':')), "dynamodbs");
  rest.remove_prefix(rest.find("://") + 3);
  if (rest.ends_with('/')) rest.remove_suffix(1);
  const size_t slash = rest.find('/');
  if (slash == std::string_view::npos || rest.find('@') != std::string_view::npos ||
      !table::IsValidName(rest.substr(slash + 1)))
    return Fail(Errc::kInvalidArgument, "the source must have the form dynamodb://HOST[:PORT]/TABLE");
  const Result<HostPort> with_port = ParseHostPort(rest.substr(0, slash));
  const bool has_tls = asks_for_tls || !with_port || with_port->port == 443;
  Result<Url> server = admin::ParseAddress(fmt::format("http{}://{}", has_tls ? "s" : "", rest.substr(0, slash)));
  if (!server) return Fail(std::move(server.error()));
  admin::Credentials with = source.with;
  // The authority of the store has not signed AWS's certificates.
  if (!asks_for_tls) with.ca_file.clear();
  return AddressOfTable(*std::move(server), std::move(with), std::string(rest.substr(slash + 1)));
}

TableAddress AddressOfStreams(TableAddress table) {
  std::string& host = table.server.host;
  if (host.starts_with("dynamodb.") && host.contains(".amazonaws.com")) host.insert(0, "streams.");
  table.api = "DynamoDBStreams_20120810";
  return table;
}

std::string ExceptionOf(const Error& error) {
  const auto* const refusal = error.As<Refusal>();
  return refusal != nullptr ? refusal->exception : "";
}

Result<TableAddress> AddressInStore(const Settings& settings, uint16_t port, std::string table, Retries* retries) {
  Result<Url> server = admin::ParseAddress(settings.http.url);
  if (!server) return Fail(std::move(server.error()));
  server->port = port;
  admin::Credentials with = settings.access_key;
  with.ca_file = settings.http.with.ca_file;
  Result<TableAddress> address = AddressOfTable(*std::move(server), std::move(with), std::move(table));
  if (!address) return address;
  address->keys.session_token.clear();
  address->key_options = "--user and --password-file";
  // AWS_REGION is meant for the source of an import, and may be the name of another site.
  Result<std::string> region = retries->Run([&] { return RegionOfNode(settings, *address); });
  if (!region) return Fail(std::move(region.error()));
  address->region = *std::move(region);
  return address;
}

Result<json::value> TableClient::SendOnce(std::string_view operation, const json::object& request,
                                          std::unique_lock<std::mutex>* if_long) {
  constexpr size_t kShortAnswerBytes = 512u << 10;
  const std::string body = json::serialize(request);
  AwsRequest plain{"POST",
                   "/",
                   {},
                   {{"host", address_->server.authority()},
                    {"content-type", "application/x-amz-json-1.0"},
                    {"x-amz-target", fmt::format("{}.{}", address_->api, operation)}},
                   body};
  http::Request sent = SignForAws("dynamodb", address_->keys, address_->region, std::time(nullptr), std::move(plain));
  std::erase_if(sent.headers, [](const auto& header) { return header.first == "host"; });
  const Result<http::Answer> answer = http_.Send(sent);
  if (!answer) return Fail(answer.error());
  const uLong checksum = crc32_z(0, reinterpret_cast<const Bytef*>(answer->body.data()), answer->body.size());
  if (IntegerIn<uLong>(answer->header("x-amz-crc32")).value_or(checksum) != checksum)
    return Fail(Errc::kUnavailable,
                fmt::format("{} at {}: the answer fails its checksum", operation, address_->server.text()));
  if (if_long != nullptr && answer->body.size() > kShortAnswerBytes) if_long->lock();
  Result<json::value> document = ParseDocument(answer->body);
  if (answer->ok() && document) return document;

  const json::value refusal = document.value_or(nullptr);
  const std::string type = ExceptionIn(refusal);
  std::string why = RefusalText(answer->status, refusal);
  if (type == "UnrecognizedClientException") {
    why += fmt::format(
        "\n  Give the id of an access key, not a user's name, and its secret: with {}, or in "
        "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.",
        address_->key_options);
  }
  return Fail({CodeOfException(answer->status, type),
               fmt::format("{} at {}: {}", operation, address_->server.text(), why), Effect::kUnstated, Refusal{type}});
}

Result<json::value> TableClient::Call(std::string_view operation, json::object request) {
  request["TableName"] = table();
  return CallAsGiven(operation, request);
}

Result<json::value> TableClient::CallAsGiven(std::string_view operation, const json::object& request) {
  return retries_->Run([&] { return SendOnce(operation, request); });
}

Status ScanTable(const TableAddress& address, Retries* retries, double rate,
                 const std::function<Status(json::value)>& take) {
  constexpr size_t kSegments = 8;
  std::deque<TableClient> clients;
  std::deque<std::pair<size_t, std::future<Result<json::value>>>> pages;  // With their segments.
  const auto ask = [&](size_t segment, const json::value& start) {
    json::object request{{"ConsistentRead", true}, {"Segment", segment}, {"TotalSegments", kSegments}};
    if (!start.is_null()) request["ExclusiveStartKey"] = start;
    if (rate > 0) request["Limit"] = static_cast<int>(std::clamp(rate / kSegments, 1.0, 1e6));
    pages.emplace_back(
        segment, std::async(std::launch::async, &TableClient::Call, &clients[segment], "Scan", std::move(request)));
  };
  for (size_t segment = 0; segment < kSegments; ++segment) {
    clients.emplace_back(&address, retries);
    ask(segment, nullptr);
  }
  for (Pace pace(rate); !pages.empty(); pages.pop_front()) {
    Result<json::value> page = pages.front().second.get();
    if (!page) return Fail(retries->gave_up().value_or(page.error()));
    if (!MemberOf(*page, "Items").is_array())
      return Fail(Errc::kCorrupt, fmt::format("Scan at {}: the answer has no items", address.server.text()));
    if (const json::value& last = MemberOf(*page, "LastEvaluatedKey"); !last.is_null() && last != json::object())
      ask(pages.front().first, last);
    for (json::value& item : page->get_object()["Items"].get_array()) {
      pace.AwaitTurn();
      if (Status taken = take(std::move(item)); !taken) return taken;
    }
  }
  return {};
}

void Pace::AwaitTurn() {
  // After a stall, only so much time is made up for.
  constexpr std::chrono::milliseconds kBurst{100};
  next_ = std::max(next_, std::chrono::steady_clock::now() - kBurst) +
          std::chrono::ceil<std::chrono::nanoseconds>(interval_);
  std::this_thread::sleep_until(next_);
}

}  // namespace dynamo::ctl

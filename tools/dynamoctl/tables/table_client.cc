#include "tools/dynamoctl/tables/table_client.h"

#include <fmt/format.h>
#include <zlib.h>

#include <boost/json/parser.hpp>
#include <boost/json/serialize.hpp>
#include <deque>
#include <future>

#include "common/base/environment.h"
#include "common/base/small_file.h"
#include "common/base/text.h"
#include "node/core/table/definition.h"
#include "tools/dynamoctl/object_client.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

// For a node that does not name its region. No site can have this name, so it means the site that gets the request.
constexpr char kRegionOfNoSite[] = "no_site";

constexpr std::string_view kStreamsApi = "DynamoDBStreams_20120810";

// The detail of an error.
struct Refusal {
  std::string exception;
};

std::optional<std::string> VariableIfSet(const std::string& name) {
  std::string value(Trimmed(EnvironmentVariable(name).value_or("")));
  if (value.empty()) return std::nullopt;
  return value;
}

std::string Variable(const char* name, const std::string& otherwise) { return VariableIfSet(name).value_or(otherwise); }

// nullptr: the variables have fixed keys, or name no role.
std::shared_ptr<AwsCredentials> RoleIn(const std::string& region) {
  auto role = std::make_shared<AwsCredentials>("", region, VariableIfSet);
  return !VariableIfSet("AWS_ACCESS_KEY_ID") && role->Check() ? role : nullptr;
}

// AWS's hosts are named dynamodb.REGION.DOMAIN, and its regions end with a digit.
std::string RegionOf(const std::string& host) {
  const size_t begin = host.find('.') + 1, end = host.find('.', begin);
  if (host.starts_with("dynamodb") && end != std::string::npos && IntegerIn<int>(host.substr(end - 1, 1)))
    return host.substr(begin, end - begin);
  return Variable("AWS_REGION", Variable("AWS_DEFAULT_REGION", "us-east-1"));
}

tl::unexpected<Error> MalformedTableUrl() {
  return Fail(Errc::kInvalidArgument, "the URL of a table must have the form dynamodb://HOST[:PORT]/TABLE");
}

bool IsAboutExpiredKeys(std::string_view exception) { return exception.starts_with("ExpiredToken"); }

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
  std::string region = RegionOf(server.host);
  std::shared_ptr<AwsCredentials> role = with.user.empty() ? RoleIn(region) : nullptr;
  if (!with.user.empty()) {
    Result<std::string> secret = ReadPassword(with.password_file);
    if (!secret) return Fail(std::move(secret.error()));
    keys = {std::string(Trimmed(with.user)), std::string(Trimmed(*secret)), ""};
    with.user.clear();
  }
  TableAddress address{std::move(server), std::move(with), std::move(keys), std::move(region), std::move(table)};
  address.role = std::move(role);
  return address;
}

bool IsTableUrl(std::string_view source) {
  const std::string text = ToLower(Trimmed(source));
  return text.starts_with("dynamodb://") || text.starts_with("dynamodbs://");
}

Result<TableAddress> AddressOfSource(const admin::Endpoint& source) {
  Result<TableAddress> address = AddressOfServer(source);
  return address && address->table.empty() ? MalformedTableUrl() : address;
}

Result<TableAddress> AddressOfServer(const admin::Endpoint& source) {
  if (!IsTableUrl(source.url)) return MalformedTableUrl();
  std::string_view rest = Trimmed(source.url);
  const bool asks_for_tls = SameWord(rest.substr(0, rest.find(':')), "dynamodbs");
  rest.remove_prefix(rest.find("://") + 3);
  if (rest.ends_with('/')) rest.remove_suffix(1);
  const size_t slash = rest.find('/');
  const std::string table(slash == std::string_view::npos ? "" : rest.substr(slash + 1));
  if (rest.contains('@') || (slash != std::string_view::npos && !table::IsValidName(table))) return MalformedTableUrl();
  const Result<HostPort> with_port = ParseHostPort(rest.substr(0, slash));
  const bool has_tls = asks_for_tls || !with_port || with_port->port == 443;
  Result<Url> server = admin::ParseAddress(fmt::format("http{}://{}", has_tls ? "s" : "", rest.substr(0, slash)));
  if (!server) return Fail(std::move(server.error()));
  admin::Credentials with = source.with;
  // The authority of the store has not signed AWS's certificates.
  if (!asks_for_tls) with.ca_file.clear();
  return AddressOfTable(*std::move(server), std::move(with), table);
}

TableAddress AddressOfStreams(TableAddress table) {
  std::string& host = table.server.host;
  if (host.starts_with("dynamodb.") && host.contains(".amazonaws.com")) host.insert(0, "streams.");
  table.api = kStreamsApi;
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
  address->role = nullptr;
  address->key_options = "--user and --password-file";
  // AWS_REGION is meant for the source of an import, and may be the name of another site.
  Result<std::string> region = retries->Run([&] { return RegionOfNode(settings, *address); });
  if (!region) return Fail(std::move(region.error()));
  address->region = *std::move(region);
  return address;
}

Result<json::value> TableClient::SendOnce(std::string_view operation, const json::object& request,
                                          std::unique_lock<std::mutex>* if_long) {
  return SendTextOnce(operation, json::serialize(request), if_long);
}

Result<json::value> TableClient::SendTextOnce(std::string_view operation, const std::string& request,
                                              std::unique_lock<std::mutex>* if_long) {
  AwsCredentials* const role = address_->role.get();
  if (role == nullptr) return SendSigned(operation, request, address_->keys, if_long);
  const auto send = [&](const AwsKeys& keys) { return SendSigned(operation, request, keys, if_long); };
  const Result<AwsKeys> keys = role->Get();
  Result<json::value> answer = keys.and_then(send);
  if (answer || !IsAboutExpiredKeys(ExceptionOf(answer.error())) || !role->Renew(*keys)) return answer;
  return role->Get().and_then(send);
}

Result<json::value> TableClient::SendSigned(std::string_view operation, const std::string& request, const AwsKeys& keys,
                                            std::unique_lock<std::mutex>* if_long) {
  constexpr size_t kShortAnswerBytes = 512u << 10;
  AwsRequest plain{"POST",
                   "/",
                   {},
                   {{"host", address_->server.authority()},
                    {"content-type", "application/x-amz-json-1.0"},
                    {"x-amz-target", fmt::format("{}.{}", address_->api, operation)}},
                   request};
  http::Request sent = SignForAws("dynamodb", keys, address_->region, std::time(nullptr), std::move(plain));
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
        "\n  No user has this key. Give the id of an access key, not a user's name, and its secret: with {}, or in "
        "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.",
        address_->key_options);
  }
  Errc code = CodeOfException(answer->status, type);
  if (type == "LimitExceededException" && address_->api == kStreamsApi) code = Errc::kOverloaded;
  if (IsAboutExpiredKeys(type) && address_->role != nullptr) {
    code = Errc::kUnavailable;
  } else if (IsAboutExpiredKeys(type)) {
    why +=
        "\n  Repeat the command with new keys. Only those of a role are renewed: see AWS_WEB_IDENTITY_TOKEN_FILE and "
        "AWS_CONTAINER_CREDENTIALS_FULL_URI.";
  }
  return Fail(
      {code, fmt::format("{} at {}: {}", operation, address_->server.text(), why), Effect::kUnstated, Refusal{type}});
}

Result<json::value> TableClient::Call(std::string_view operation, json::object request) {
  request["TableName"] = table();
  return CallAsGiven(operation, request);
}

Result<json::value> TableClient::CallAsGiven(std::string_view operation, const json::object& request) {
  return retries_->Run([&] { return SendOnce(operation, request); });
}

Result<ScannedPage> ScanSegment(TableClient* client, size_t segment, const json::value& after, double rate) {
  json::object request{{"ConsistentRead", true}, {"Segment", segment}, {"TotalSegments", kScanSegments}};
  if (!after.is_null()) request["ExclusiveStartKey"] = after;
  if (rate > 0) request["Limit"] = static_cast<int>(std::clamp(rate / kScanSegments, 1.0, 1e6));
  Result<json::value> answer = client->Call("Scan", std::move(request));
  if (!answer) return Fail(std::move(answer.error()));
  json::array* const items = answer->get_object()["Items"].if_array();
  if (items == nullptr)
    return Fail(Errc::kCorrupt, fmt::format("Scan of {}: the answer has no items", client->table()));
  const json::value& last = MemberOf(*answer, "LastEvaluatedKey");
  return ScannedPage{std::move(*items), last == json::object() ? json::value() : last};
}

Status ScanTable(const TableAddress& address, Retries* retries, double rate,
                 const std::function<Status(json::value)>& take) {
  std::deque<TableClient> clients;
  std::deque<std::pair<size_t, std::future<Result<ScannedPage>>>> pages;  // With their segments.
  const auto ask = [&](size_t segment, const json::value& after) {
    pages.emplace_back(segment, std::async(std::launch::async, ScanSegment, &clients[segment], segment, after, rate));
  };
  for (size_t segment = 0; segment < kScanSegments; ++segment) {
    clients.emplace_back(&address, retries);
    ask(segment, nullptr);
  }
  for (Pace pace(rate); !pages.empty(); pages.pop_front()) {
    Result<ScannedPage> page = pages.front().second.get();
    if (!page) return Fail(retries->gave_up().value_or(page.error()));
    if (!page->last_key.is_null()) ask(pages.front().first, page->last_key);
    for (json::value& item : page->items) {
      pace.AwaitTurns();
      if (Status taken = take(std::move(item)); !taken) return taken;
    }
  }
  return {};
}

void Pace::AwaitTurns(size_t count) {
  // After a stall, only so much time is made up for.
  constexpr std::chrono::milliseconds kBurst{100};
  if (per_second_ == 0) return;
  const std::chrono::duration<double> taken(static_cast<double>(count) / per_second_);
  std::unique_lock lock(mutex_);
  next_ =
      std::max(next_, std::chrono::steady_clock::now() - kBurst) + std::chrono::ceil<std::chrono::nanoseconds>(taken);
  const auto turn = next_;
  lock.unlock();
  std::this_thread::sleep_until(turn);
}

}  // namespace dynamo::ctl

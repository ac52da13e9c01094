#include "common/kube/rest_client.h"

#include <fmt/format.h>
#include <openssl/pem.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <optional>
#include <utility>

#include "common/base/text.h"
#include "common/kube/size_limits.h"
#include "common/tls/openssl.h"

namespace dynamo::kube {
namespace {

constexpr char kContentType[] = "Content-Type";
constexpr char kMergePatch[] = "application/merge-patch+json";
constexpr char kApplyPatch[] = "application/apply-patch+yaml";  // JSON is valid YAML.
constexpr char kJsonBody[] = "application/json";
constexpr int kListsMax = 3;  // Attempts to read a list whose continue token expires.
constexpr size_t kIdleConnectionsMax = 8;

std::optional<Duration> RetryAfter(const http::Answer& answer) {
  const std::string_view text = answer.header("Retry-After");
  int seconds = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), seconds);
  if (text.empty() || error != std::errc() || seconds < 0) return std::nullopt;
  return std::chrono::seconds(seconds);
}

// kInvalidArgument: a certificate or the key is invalid.
Status CheckCertificates(const KubeConfig& config) {
  const auto first_of = [](const std::string& pem) {
    return openssl::Certificate(PEM_read_bio_X509(openssl::Reading(pem).get(), nullptr, nullptr, nullptr));
  };
  if (!config.ca_pem.empty() && !first_of(config.ca_pem)) {
    return Fail(Errc::kInvalidArgument, "the certificate authority is not valid PEM");
  }
  if (config.client_certificate_pem.empty()) return {};
  const openssl::Certificate certificate = first_of(config.client_certificate_pem);
  const openssl::Key key(
      PEM_read_bio_PrivateKey(openssl::Reading(config.client_key_pem).get(), nullptr, nullptr, nullptr));
  if (!certificate || !key) return Fail(Errc::kInvalidArgument, "the client certificate or its key is not valid PEM");
  if (X509_check_private_key(certificate.get(), key.get()) == 1) return {};
  return Fail(Errc::kInvalidArgument, "the client certificate does not match its key");
}

// Delay before the request may be repeated; nullopt: it must not be repeated.
std::optional<Duration> RetryIn(const http::Request& request, const Result<http::Answer>& answer, int attempt) {
  const Duration backoff = std::chrono::milliseconds(100) * (1 << attempt);
  // After any other error the server has not received the request.
  if (!answer) return answer.error().code == Errc::kTimeout ? std::nullopt : std::optional(backoff);
  if (answer->status == 429) return RetryAfter(*answer).value_or(backoff);
  if (answer->status / 100 == 5 && request.method != "POST") return RetryAfter(*answer);
  return std::nullopt;
}

// Whether one of the objects has this value at `field`.
bool Holds(const json::array& objects, const char* field, std::string_view value) {
  return std::ranges::any_of(objects, [&](const json::value& object) {
    return object.is_object() && StringAt(object.get_object(), field) == value;
  });
}

}  // namespace

Result<std::unique_ptr<RestClient>> RestClient::Make(KubeConfig config, Clock* clock, Metrics* metrics,
                                                     RestClientOptions options) {
  if (Status valid = CheckCertificates(config.WithCurrentFiles()); !valid) return Fail(std::move(valid.error()));
  return std::unique_ptr<RestClient>(new RestClient(std::move(config), clock, metrics, std::move(options)));
}

RestClient::RestClient(KubeConfig config, Clock* clock, Metrics* metrics, RestClientOptions options)
    : config_(std::move(config)),
      clock_(clock),
      metrics_(metrics),
      options_(std::move(options)),
      tokens_(config_, clock) {}

Answer<Object> RestClient::Get(const Resource& resource, const std::string& namespace_, const std::string& name) {
  return Call({"GET", resource.Path(namespace_, name), {}, ""}, resource.limits);
}

Answer<ObjectList> RestClient::List(const Resource& resource, const std::string& namespace_,
                                    const ListOptions& options) {
  std::string query = fmt::format("?limit={}", options_.page_items_max);
  if (!options.label_selector.empty()) query += "&labelSelector=" + PercentEncode(options.label_selector);
  if (!options.field_selector.empty()) query += "&fieldSelector=" + PercentEncode(options.field_selector);
  Answer<ObjectList> list = Unknown("no list was tried");
  for (int attempt = 0; attempt < kListsMax; ++attempt) {
    list = ListOnce(resource, resource.Path(namespace_), query);
    if (list || list.error().kind != ApiError::Kind::kGone) return list;
  }
  return list;
}

Answer<ObjectList> RestClient::ListOnce(const Resource& resource, const std::string& path, const std::string& query) {
  ObjectList list;
  std::string token;
  do {
    auto page = Call({"GET", path + query + (token.empty() ? "" : "&continue=" + PercentEncode(token)), {}, ""},
                     resource.limits);
    if (!page) return tl::unexpected(page.error());
    json::value* items = page->if_contains("items");
    // Some servers return null for an empty list.
    if (items == nullptr || !(items->is_array() || items->is_null()))
      return Unknown(path + ": the response is not a list");
    if (items->is_array()) {
      for (json::value& item : items->get_array()) {
        if (!item.is_object()) return Unknown(path + ": an item of the list is not an object");
        list.items.push_back(std::move(item.get_object()));
      }
    }
    list.resource_version = ResourceVersionOf(*page);
    token = StringAt(*page, "metadata.continue");
  } while (!token.empty());
  return list;
}

Answer<Object> RestClient::Apply(const Resource& resource, const Object& object) {
  const std::string path = resource.Path(NamespaceOf(object), NameOf(object)) +
                           fmt::format("?fieldManager={}&force=true", PercentEncode(options_.field_manager));
  return Call({"PATCH", path, {{kContentType, kApplyPatch}}, json::serialize(object)}, resource.limits);
}

Answer<Object> RestClient::Create(const Resource& resource, const Object& object) {
  const std::string path =
      resource.Path(NamespaceOf(object)) + "?fieldManager=" + PercentEncode(options_.field_manager);
  return Call({"POST", path, {{kContentType, kJsonBody}}, json::serialize(object)}, resource.limits);
}

Answer<Object> RestClient::MergePatch(const Resource& resource, const std::string& namespace_, const std::string& name,
                                      const Object& patch) {
  return Patch(resource, resource.Path(namespace_, name), patch);
}

Answer<Object> RestClient::StatusPatch(const Resource& resource, const std::string& namespace_, const std::string& name,
                                       const Object& patch) {
  return Patch(resource, resource.Path(namespace_, name, "status"), patch);
}

Answer<Object> RestClient::Patch(const Resource& resource, const std::string& path, const Object& patch) {
  const std::string query = "?fieldManager=" + PercentEncode(options_.field_manager);
  return Call({"PATCH", path + query, {{kContentType, kMergePatch}}, json::serialize(patch)}, resource.limits);
}

Answer<void> RestClient::Delete(const Resource& resource, const std::string& namespace_, const std::string& name,
                                const DeleteOptions& options) {
  if (options.uid.empty())
    return tl::unexpected(ApiError{ApiError::Kind::kInvalid, 0, "", "delete " + name + ": no UID"});
  const Object body{{"apiVersion", "v1"},
                    {"kind", "DeleteOptions"},
                    {"propagationPolicy", options.propagation},
                    {"preconditions", {{"uid", options.uid}}}};
  const auto done =
      Text({"DELETE", resource.Path(namespace_, name), {{kContentType, kJsonBody}}, json::serialize(body)});
  if (!done) return tl::unexpected(done.error());
  return {};
}

Answer<bool> RestClient::Serves(const Resource& resource) {
  const auto groups = Call({"GET", "/apis", {}, ""});
  if (!groups) return tl::unexpected(groups.error());
  const bool has_version = std::ranges::any_of(ArrayAt(*groups, "groups"), [&resource](const json::value& group) {
    return group.is_object() && Holds(ArrayAt(group.get_object(), "versions"), "groupVersion", resource.api_version());
  });
  if (!has_version) return false;
  const auto kinds = Call({"GET", fmt::format("/apis/{}", resource.api_version()), {}, ""});
  if (!kinds) return tl::unexpected(kinds.error());
  return Holds(ArrayAt(*kinds, "resources"), "name", resource.plural);
}

http::Client RestClient::NewConnection(const http::Timeouts& timeouts) const {
  const KubeConfig now = config_.WithCurrentFiles();
  http::Options options;
  options.timeouts = timeouts;
  options.authorities = now.ca_pem;
  options.system_authorities = now.ca_pem.empty();
  options.certificate = now.client_certificate_pem;
  options.key = now.client_key_pem;
  return {{config_.tls, config_.host, static_cast<uint16_t>(config_.port), ""}, std::move(options)};
}

http::Request RestClient::Complete(http::Request request, const std::string& token) const {
  request.target.insert(0, config_.path);
  if (std::ranges::count(request.headers, "Accept", &http::Headers::value_type::first) == 0)
    request.headers.emplace_back("Accept", kJsonBody);
  if (!token.empty()) request.headers.emplace_back("Authorization", "Bearer " + token);
  return request;
}

Answer<Object> RestClient::Call(const http::Request& request, const std::vector<SizeLimit>& limits) {
  const auto text = Text(request);
  if (!text) return tl::unexpected(text.error());
  auto object = ParseWithin(limits, *text);
  if (!object) return Unknown(fmt::format("{} {}: {}", request.method, request.target, object.error().message));
  return std::move(*object);
}

Answer<std::string> RestClient::Text(const http::Request& request) {
  bool renewed = false;
  for (int attempt = 0;; ++attempt) {
    const std::string token = tokens_.Current();
    auto answer = Once(Complete(request, token));
    Count(request, answer);
    if (answer && answer->ok()) return std::move(answer->body);
    if (answer && answer->status == 401 && !std::exchange(renewed, true) && tokens_.Renew(token)) continue;
    const auto wait = RetryIn(request, answer, attempt);
    if (!wait || *wait > options_.wait_between_max || attempt + 1 >= options_.attempts_max) {
      ApiError error = answer ? ErrorOf(answer->status, answer->body) : Unknown(answer.error().message).value();
      error.message = fmt::format("{} {}: {}", request.method, request.target, error.message);
      return tl::unexpected(std::move(error));
    }
    clock_->Sleep(*wait);
  }
}

Result<http::Answer> RestClient::Once(const http::Request& request) {
  if (options_.answer) return options_.answer(request);
  std::optional<http::Client> connection;
  {
    const std::lock_guard lock(mutex_);
    if (!idle_.empty()) {
      connection = std::move(idle_.back());
      idle_.pop_back();
    }
  }
  if (!connection) connection = NewConnection(options_.timeouts);
  auto answer = connection->Send(request);
  const std::lock_guard lock(mutex_);
  // The others trust the same certificate authority, which the server may have replaced.
  if (!answer) idle_.clear();
  if (answer && idle_.size() < kIdleConnectionsMax) idle_.push_back(std::move(*connection));
  return answer;
}

void RestClient::Count(const http::Request& request, const Result<http::Answer>& answer) {
  if (metrics_ == nullptr) return;
  const std::string code = answer ? std::to_string(answer->status) : "<error>";
  metrics_
      ->counter("rest_client_requests_total", "Requests to the API server, by method and status code.",
                {{"code", code}, {"method", request.method}})
      .Add();
}

}  // namespace dynamo::kube

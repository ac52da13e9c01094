// Requests to the API server. Blocking and thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/base/metrics.h"
#include "common/http/curl_client.h"
#include "common/kube/api_error.h"
#include "common/kube/kube_clock.h"
#include "common/kube/kube_config.h"
#include "common/kube/kube_object.h"
#include "common/kube/token_source.h"

namespace dynamo::kube {

struct ObjectList {
  std::vector<Object> items;
  std::string resource_version;
};

struct ListOptions {
  std::string label_selector;
  std::string field_selector;
};

struct DeleteOptions {
  std::string uid;                         // Required, so that no other object of the same name is deleted.
  std::string propagation = "Background";  // "Background", "Orphan" or "Foreground".
};

struct RestClientOptions {
  http::Timeouts timeouts;
  int attempts_max = 4;
  Duration wait_between_max = std::chrono::seconds(10);  // Requests with a longer Retry-After are not repeated.
  int page_items_max = 500;
  std::string field_manager = "dynamo";
  // Answers the requests instead of a server, for tests.
  std::function<http::Answer(const http::Request&)> answer;
};

// Repeats a request if the connection was refused, or after 429 or a 5xx with Retry-After. A POST
// is repeated only if it cannot have been applied. All other errors are returned to the caller.
class RestClient {
 public:
  // kInvalidArgument: a certificate in the configuration is invalid. `metrics` may be null.
  static Result<std::unique_ptr<RestClient>> Make(KubeConfig config, Clock* clock, Metrics* metrics,
                                                  RestClientOptions options = {});

  Answer<Object> Get(const Resource& resource, const std::string& namespace_, const std::string& name);
  // A document that is no object of the API, such as "/openid/v1/jwks". It may be JSON of any media type.
  Answer<Object> GetDocument(const std::string& path) { return Call({"GET", path, {{"Accept", "*/*"}}, ""}); }
  // Reads all pages. If a continue token expires, the list starts again, so it is always complete.
  Answer<ObjectList> List(const Resource& resource, const std::string& namespace_, const ListOptions& options = {});

  // Server-side apply of all fields of this field manager, with force.
  Answer<Object> Apply(const Resource& resource, const Object& object);
  Answer<Object> Create(const Resource& resource, const Object& object);
  // If the patch has metadata.resourceVersion, it applies to that version only (kConflict).
  Answer<Object> MergePatch(const Resource& resource, const std::string& namespace_, const std::string& name,
                            const Object& patch);
  // `patch` has the new values below "status" and may have metadata.resourceVersion.
  Answer<Object> StatusPatch(const Resource& resource, const std::string& namespace_, const std::string& name,
                             const Object& patch);
  // kConflict: the object has another UID.
  Answer<void> Delete(const Resource& resource, const std::string& namespace_, const std::string& name,
                      const DeleteOptions& options);

  // Whether the API server supports the resource, which may belong to an extension. A request for
  // an object does not tell: its bare 404 could come from a proxy.
  Answer<bool> Serves(const Resource& resource);

  // Creates a separate connection for a watch, which would block other requests.
  http::Client NewConnection(const http::Timeouts& timeouts) const;
  // Adds what all requests have. An empty token is left out.
  http::Request Complete(http::Request request, const std::string& token) const;
  TokenSource& tokens() { return tokens_; }
  Clock* clock() const { return clock_; }
  const KubeConfig& config() const { return config_; }
  // In the metrics; also for requests that are sent on connections of their own.
  void Count(const http::Request& request, const Result<http::Answer>& answer);

 private:
  RestClient(KubeConfig config, Clock* clock, Metrics* metrics, RestClientOptions options);

  Answer<Object> Call(const http::Request& request, const std::vector<SizeLimit>& limits = {});
  Answer<std::string> Text(const http::Request& request);
  Answer<Object> Patch(const Resource& resource, const std::string& path, const Object& patch);
  Result<http::Answer> Once(const http::Request& request);
  Answer<ObjectList> ListOnce(const Resource& resource, const std::string& path, const std::string& query);

  const KubeConfig config_;
  Clock* const clock_;
  Metrics* const metrics_;
  const RestClientOptions options_;
  TokenSource tokens_;
  std::mutex mutex_;  // Guards idle_.
  std::vector<http::Client> idle_;
};

}  // namespace dynamo::kube

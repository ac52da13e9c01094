#include "tests/lib/s3/fake_s3.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <httplib.h>
#include <time.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <ctime>
#include <deque>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "common/base/md5.h"
#include "common/base/rfc3339.h"
#include "common/base/text.h"

namespace dynamo {
namespace {

constexpr std::string_view kBucket = "/backups/";
constexpr size_t kPage = 3;

void SetXmlError(httplib::Response& out, int status, const std::string& code, const std::string& message,
                 const std::string& more = "") {
  out.status = status;
  out.set_content(fmt::format("<?xml version=\"1.0\"?>\n<Error><Code>{}</Code><Message>{}</Message>{}</Error>", code,
                              message, more),
                  "application/xml");
}

void SetObject(const httplib::Request& in, const Bytes& content, httplib::Response& out) {
  const std::string range = in.get_header_value("range");
  if (range.empty()) return out.set_content(content, "application/octet-stream");
  const size_t dash = range.find('-');
  const uint64_t first = std::stoull(range.substr(std::string("bytes=").size()));
  const uint64_t last = dash + 1 < range.size() ? std::stoull(range.substr(dash + 1)) : UINT64_MAX - 1;
  if (first >= content.size()) return SetXmlError(out, 416, "InvalidRange", "The requested range is not satisfiable");
  out.status = 206;
  out.set_content(content.substr(first, last + 1 - first), "application/octet-stream");
}

// Signs the request again, and compares.
bool IsSigned(const httplib::Request& in, const AwsKeys& keys) {
  const std::string given = in.get_header_value("authorization");
  const size_t from = given.find("SignedHeaders="), to = given.find(',', std::min(from, given.size()));
  if (from == std::string::npos || to == std::string::npos) return false;
  AwsRequest request{in.method, in.path, {in.params.begin(), in.params.end()}, {}, in.body};
  std::string names = given.substr(from + 14, to - from - 14) + ";";
  for (size_t end; (end = names.find(';')) != std::string::npos; names.erase(0, end + 1)) {
    request.headers[names.substr(0, end)] = in.get_header_value(names.substr(0, end));
  }
  const std::optional<WallMicros> time = ParseCompactTime(in.get_header_value("x-amz-date"));
  if (!time) return false;
  const auto signed_at = static_cast<std::time_t>(*time / 1'000'000);
  const size_t region = given.find('/', given.find('/') + 1) + 1;
  const http::Request again =
      SignForAws("s3", keys, given.substr(region, given.find('/', region) - region), signed_at, std::move(request));
  const auto is_given = [&given](const auto& header) {
    return header == std::pair(std::string("authorization"), given);
  };
  return std::ranges::any_of(again.headers, is_given) && in.get_header_value_count("content-type") < 2;
}

}  // namespace

struct FakeS3::State {
  mutable std::mutex mutex;
  std::condition_variable ending;
  bool ends = false;
  AwsKeys accepted{"id", "secret", ""};
  std::map<std::string, AwsKeys> roles;
  std::string expiration;
  std::map<std::string, std::string> demanded;
  std::string region;
  bool refuses_path_style = false;
  std::deque<Fault> faults;
  int refusal = 0;
  std::string refusal_code, refusal_message, refusal_more;
  std::function<void(const std::string&)> hear;
  std::map<std::string, Bytes> objects;
  int requests = 0;

  httplib::Server server;
  int port = 0;
  std::thread thread;

  void Answer(const httplib::Request& in, httplib::Response& out) {
    // httplib would cut errors to the range too, and fails for ranges outside of the content.
    const_cast<httplib::Request&>(in).ranges.clear();
    std::unique_lock lock(mutex);
    ++requests;
    if (hear) hear(in.path);
    if (!faults.empty()) {
      const Fault fault = faults.front();
      faults.pop_front();
      return Fail(fault, out);
    }
    if (refusal != 0) return SetXmlError(out, refusal, refusal_code, refusal_message, refusal_more);
    if (in.method == "POST") return AssumeRole(in, out);
    if (in.path == "/credentials") return GiveToContainer(in, out);
    if (!IsSigned(in, accepted)) return SetXmlError(out, 403, "SignatureDoesNotMatch", "for " + accepted.secret);
    const bool in_host = in.get_header_value("host").starts_with("backups.");
    if (refuses_path_style && !in_host) {
      return SetXmlError(out, 403, "SecondLevelDomainForbidden", "Please use virtual hosted style to access.");
    }
    if (!region.empty() && !in.get_header_value("authorization").contains("/" + region + "/s3/")) {
      out.set_header("x-amz-bucket-region", region);
      return SetXmlError(out, 301, "PermanentRedirect", "The bucket must be addressed using the specified endpoint.");
    }
    const std::string_view root = in_host ? "/" : kBucket;
    if (!in.path.starts_with(root)) return SetXmlError(out, 404, "NoSuchBucket", "There is no such bucket");
    const std::string key = in.path.substr(root.size());
    if (in.method == "PUT") {
      if (in.get_header_value("content-md5") != Base64Encode(Md5Of(in.body))) {
        return SetXmlError(out, 400, "InvalidRequest", "Content-MD5 is required for buckets with Object Lock");
      }
      for (const auto& [name, value] : demanded) {
        if (in.get_header_value(name) != value) return SetXmlError(out, 403, "AccessDenied", "by the bucket's policy");
      }
      objects[key] = in.body;
    } else if (in.method == "DELETE") {
      objects.erase(key);
      out.status = 204;
    } else if (key.empty()) {
      List(in, out);
    } else if (const auto object = objects.find(key); object != objects.end()) {
      SetObject(in, object->second, out);
    } else {
      SetXmlError(out, 404, "NoSuchKey", "The specified key does not exist.");
    }
  }

  void Fail(Fault fault, httplib::Response& out) {
    if (fault == Fault::kSlowDown) return SetXmlError(out, 503, "SlowDown", "Please reduce your request rate.");
    if (fault == Fault::kTimeout) return SetXmlError(out, 400, "RequestTimeout", "Your socket connection was idle.");
    if (fault == Fault::kInvalidToken) return SetXmlError(out, 400, "InvalidIdentityToken", "There is no such key.");
    out.set_content_provider(1000, "application/xml", [this, fault](size_t, size_t, httplib::DataSink& to) {
      to.write("x", 1);
      std::unique_lock lock(mutex);
      if (fault == Fault::kSilence) ending.wait(lock, [this] { return ends; });
      if (fault == Fault::kDrip) ending.wait_for(lock, std::chrono::milliseconds(5), [this] { return ends; });
      return fault == Fault::kDrip && !ends;
    });
  }

  void List(const httplib::Request& in, httplib::Response& out) const {
    const std::string prefix = in.get_param_value("prefix"), after = in.get_param_value("continuation-token");
    std::string xml = "<ListBucketResult><EncodingType>url</EncodingType>", last;
    size_t count = 0;
    auto object = objects.lower_bound(std::max(prefix, after));
    for (; object != objects.end() && object->first.starts_with(prefix) && count < kPage; ++object) {
      if (object->first == after) continue;
      xml += fmt::format("<Contents><Key>{}</Key></Contents>", PercentEncode(object->first));
      last = object->first;
      ++count;
    }
    const bool more = object != objects.end() && object->first.starts_with(prefix);
    xml += fmt::format("<IsTruncated>{}</IsTruncated>", more);
    if (more) xml += fmt::format("<NextContinuationToken>{}</NextContinuationToken>", last);
    out.set_content(xml + "</ListBucketResult>", "application/xml");
  }

  void AssumeRole(const httplib::Request& in, httplib::Response& out) const {
    const std::string token = in.get_param_value("WebIdentityToken");
    const auto role = roles.find(token);
    if (in.get_param_value("Action") != "AssumeRoleWithWebIdentity" || role == roles.end()) {
      return SetXmlError(out, 400, "InvalidIdentityToken", "The token " + token + " is not valid");
    }
    const AwsKeys& keys = role->second;
    out.set_content(fmt::format("<Credentials><AccessKeyId>{}</AccessKeyId><SecretAccessKey>{}</SecretAccessKey>"
                                "<SessionToken>{}</SessionToken></Credentials>",
                                keys.id, keys.secret, keys.session_token),
                    "text/xml");
  }

  void GiveToContainer(const httplib::Request& in, httplib::Response& out) const {
    const auto role = roles.find(in.get_header_value("authorization"));
    if (role == roles.end()) return SetXmlError(out, 403, "AccessDenied", "The token is not valid");
    const AwsKeys& keys = role->second;
    const std::string in_an_hour = fmt::format("{:%FT%TZ}", fmt::gmtime(std::time(nullptr) + 3600));
    out.set_content(fmt::format(R"({{"AccessKeyId": "{}", "SecretAccessKey": "{}", "Token": "{}", )"
                                R"("Expiration": "{}"}})",
                                keys.id, keys.secret, keys.session_token, expiration.empty() ? in_an_hour : expiration),
                    "application/json");
  }
};

FakeS3::FakeS3() : state_(std::make_unique<State>()) {
  State* state = state_.get();
  const auto answer = [state](const httplib::Request& in, httplib::Response& out) { state->Answer(in, out); };
  state->server.Get("/.*", answer);
  state->server.Put("/.*", answer);
  state->server.Post("/.*", answer);
  state->server.Delete("/.*", answer);
  state->server.set_keep_alive_timeout(1);
  state->port = state->server.bind_to_any_port("127.0.0.1");
  state->thread = std::thread([state] { state->server.listen_after_bind(); });
  while (!state->server.is_running()) std::this_thread::yield();
}

FakeS3::~FakeS3() {
  {
    const std::lock_guard lock(state_->mutex);
    state_->ends = true;
  }
  state_->ending.notify_all();
  state_->server.stop();
  state_->thread.join();
}

std::string FakeS3::url() const { return fmt::format("http://127.0.0.1:{}", state_->port); }

void FakeS3::Accept(AwsKeys keys) {
  const std::lock_guard lock(state_->mutex);
  state_->accepted = std::move(keys);
}

void FakeS3::GiveRole(std::string identity_token, AwsKeys keys) {
  const std::lock_guard lock(state_->mutex);
  state_->roles[std::move(identity_token)] = std::move(keys);
}

void FakeS3::SetExpiration(std::string time) {
  const std::lock_guard lock(state_->mutex);
  state_->expiration = std::move(time);
}

void FakeS3::Demand(std::map<std::string, std::string> headers) {
  const std::lock_guard lock(state_->mutex);
  state_->demanded = std::move(headers);
}

void FakeS3::MoveTo(std::string region) {
  const std::lock_guard lock(state_->mutex);
  state_->region = std::move(region);
}

void FakeS3::RefusePathStyle() {
  const std::lock_guard lock(state_->mutex);
  state_->refuses_path_style = true;
}

void FakeS3::FailNext(std::vector<Fault> faults) {
  const std::lock_guard lock(state_->mutex);
  state_->faults.assign(faults.begin(), faults.end());
}

void FakeS3::Refuse(int status, std::string code, std::string message, std::string more) {
  const std::lock_guard lock(state_->mutex);
  state_->refusal = code.empty() ? 0 : status;
  state_->refusal_code = std::move(code);
  state_->refusal_message = std::move(message);
  state_->refusal_more = std::move(more);
}

void FakeS3::OnRequest(std::function<void(const std::string& path)> hear) {
  const std::lock_guard lock(state_->mutex);
  state_->hear = std::move(hear);
}

void FakeS3::Store(const std::string& key, Bytes content) {
  const std::lock_guard lock(state_->mutex);
  state_->objects[key] = std::move(content);
}

std::vector<std::string> FakeS3::keys() const {
  const std::lock_guard lock(state_->mutex);
  std::vector<std::string> keys;
  for (const auto& [key, content] : state_->objects) keys.push_back(key);
  return keys;
}

int FakeS3::requests() const {
  const std::lock_guard lock(state_->mutex);
  return state_->requests;
}

}  // namespace dynamo

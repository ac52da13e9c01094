// Riak's HTTP API.
#include <fmt/format.h>

#include "common/base/text.h"
#include "tools/bench/http_framing.h"

namespace dynamo::bench {
namespace {

class Http : public HttpFraming {
 public:
  Http(std::string_view bucket_type, std::string_view bucket, const User& user)
      : path_(fmt::format("/types/{}/buckets/{}/keys/", PercentEncode(bucket_type), PercentEncode(bucket))) {
    if (user.name.empty()) return;
    header_ += fmt::format("Authorization: Basic {}\r\n", Base64Encode(user.name + ':' + user.password));
  }

  std::string Get(std::string_view key) const override {
    return fmt::format("GET {}{} HTTP/1.1\r\n{}\r\n", path_, key, header_);
  }
  std::string Put(std::string_view key, std::string_view value) const override { return PutWith("", key, value); }
  std::string PutIfAbsent(std::string_view key, std::string_view value) const override {
    return PutWith("If-None-Match: *\r\n", key, value);
  }
  // As over the other protocols, siblings and a key without a value are answers.
  std::optional<std::string> ErrorIn(std::string_view response) const override {
    const std::string_view status = StatusOf(response);
    if (status.starts_with('2') || status == "300") return std::nullopt;
    const std::string_view body = BodyOf(response);
    if (status == "404" && body == "not found") return std::nullopt;
    return fmt::format("{} {}", status, body);
  }
  bool IsMiss(std::string_view response) const override { return response.starts_with("HTTP/1.1 404"); }
  std::string Locate(std::string_view key) const override { return Get(fmt::format("{}/preflist", key)); }
  std::optional<uint32_t> PartitionOf(std::string_view /*key*/, std::string_view response,
                                      uint32_t /*partitions*/) const override {
    constexpr std::string_view kField = R"("partition":)";
    const size_t field = response.find(kField);
    if (field == std::string_view::npos) return std::nullopt;
    const std::string_view rest = response.substr(field + kField.size());
    return IntegerIn<uint32_t>(rest.substr(0, rest.find_first_of(",}")));
  }

 private:
  std::string PutWith(std::string_view condition, std::string_view key, std::string_view value) const {
    return fmt::format(
        "PUT {}{} HTTP/1.1\r\n{}{}Content-Type: application/octet-stream\r\nContent-Length: {}\r\n\r\n{}", path_, key,
        header_, condition, value.size(), value);
  }

  std::string path_, header_ = "Host: dynamo\r\n";
};

}  // namespace

std::unique_ptr<Protocol> HttpProtocol(std::string_view bucket_type, std::string_view bucket, const User& user) {
  return std::make_unique<Http>(bucket_type, bucket, user);
}

}  // namespace dynamo::bench

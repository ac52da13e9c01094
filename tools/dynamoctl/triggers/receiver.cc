#include "tools/dynamoctl/triggers/receiver.h"

#include <filesystem>
#include <set>

#include "common/base/small_file.h"

namespace dynamo::ctl {
namespace {

Status AddHeader(std::string_view name, std::string_view value, http::Headers* headers) {
  const auto is_of_token = [](char c) {
    return c > ' ' && c < 0x7f && !std::string_view("\"(),/:;<=>?@[\\]{}").contains(c);
  };
  if (name.empty() || !std::ranges::all_of(name, is_of_token))
    return Fail(Errc::kInvalidArgument, "a header needs the form NAME: VALUE, with no blank in its name");
  for (const std::string_view own : {"Content-Type", "Content-Length", "Transfer-Encoding", "Expect"}) {
    if (SameWord(name, own))
      return Fail(Errc::kInvalidArgument, fmt::format("the trigger sets the header {} itself", own));
  }
  headers->emplace_back(name, Trimmed(value));
  return http::CheckHeaders(*headers);
}

Status AddHeadersOfFolder(const std::string& folder, http::Headers* headers) {
  std::error_code error;
  std::set<std::filesystem::path> files;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end; entry.increment(error)) {
    // A mounted Secret has hidden folders.
    if (!entry->path().filename().string().starts_with('.')) files.insert(entry->path());
  }
  if (error) return Fail(Errc::kNotFound, fmt::format("cannot read the folder {}: {}", folder, error.message()));
  for (const std::filesystem::path& file : files) {
    const Result<std::string> value =
        ReadSmallFile(file).and_then([&file](const std::string& bytes) { return DecodeText(bytes, file); });
    if (!value) return Fail(value.error());
    if (Trimmed(*value).empty()) return Fail(Errc::kInvalidArgument, file.string() + " is empty");
    if (Status added = AddHeader(file.filename().string(), *value, headers); !added)
      return Fail(added.error().code, fmt::format("{}: {}", file.string(), added.error().message));
  }
  return {};
}

}  // namespace

Result<ReceiverAddress> ParseReceiverUrl(std::string_view url) {
  url = Trimmed(url);
  if (std::ranges::any_of(url, [](char c) { return c <= ' ' || c >= 0x7f || c == '#'; }))
    return Fail(Errc::kInvalidArgument,
                "the URL must have its blanks, its # and all that is not ASCII in the form %XX");
  const size_t scheme = url.find("://");
  const size_t host_end = std::min(url.find_first_of("/?", scheme == url.npos ? 0 : scheme + 3), url.size());
  if (url.substr(0, host_end).contains('@'))
    return Fail(Errc::kInvalidArgument, "the URL must have no user; give a header Authorization instead");
  Result<Url> server = ParseUrl(url.substr(0, host_end));
  if (!server) return Fail(std::move(server.error()));
  std::string target(url.substr(host_end));
  if (!target.starts_with('/')) target.insert(0, "/");
  return ReceiverAddress{*std::move(server), std::move(target)};
}

Result<http::Headers> ReadHeaders(const std::vector<std::string>& given, const std::string& folder) {
  http::Headers headers;
  for (const std::string_view header : given) {
    const size_t colon = header.find(':');
    const std::string_view name = colon == header.npos ? "" : header.substr(0, colon);
    if (Status added = AddHeader(name, header.substr(colon + 1), &headers); !added)
      return Fail(std::move(added.error()));
  }
  if (Status added = folder.empty() ? Status() : AddHeadersOfFolder(folder, &headers); !added)
    return Fail(std::move(added.error()));
  return headers;
}

Receiver::Receiver(const ReceiverAddress* address)
    : address_(address),
      client_(address->server, {.timeouts = {std::min<Duration>(address->timeout, std::chrono::seconds(5)),
                                             address->timeout, std::nullopt},
                                .authorities = address->authorities}) {}

Verdict Receiver::Post(const EventBatch& batch) {
  const std::string event = EventOf(address_->rules.format, batch);
  http::Request request{"POST", address_->target, address_->headers, event};
  request.headers.emplace_back("Content-Type", ContentTypeOf(address_->rules.format));
  return VerdictOn(client_.Send(request, nullptr, {.time = address_->timeout, .bytes = 2 * kEventBytesMax}), batch,
                   address_->rules);
}

}  // namespace dynamo::ctl

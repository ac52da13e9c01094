#include "node/api/riak/riak_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "node/core/redis/key_name.h"
#include "node/protocol/error_text.h"

namespace dynamo {
namespace {

constexpr uint32_t kWireOne = 0xFFFFFFFE;
constexpr uint32_t kWireQuorum = 0xFFFFFFFD;
constexpr uint32_t kWireAll = 0xFFFFFFFC;
constexpr uint32_t kWireDefault = 0xFFFFFFFB;

Status ValidatePart(std::string_view what, const std::string& part, const ApiLimits& limits) {
  if (part.empty()) return Fail(Errc::kInvalidArgument, fmt::format("{} cannot be zero-length", what));
  if (part.size() > limits.key_bytes_max) {
    return Fail(Errc::kTooLarge,
                fmt::format("{} of {} bytes is too long: the limit is {}", what, part.size(), limits.key_bytes_max));
  }
  return {};
}

// Normalizes a whole number of any length: "+007" becomes "7".
std::optional<std::string> WholeNumber(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  if (text.empty() || text.find_first_not_of("0123456789") != std::string_view::npos) return std::nullopt;
  text.remove_prefix(std::min(text.find_first_not_of('0'), text.size() - 1));
  return (negative && text != "0" ? "-" : "") + std::string(text);
}

}  // namespace

bool IsControl(char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; }

std::string_view Unquoted(std::string_view text) {
  text = TrimAscii(text);
  if (text.size() < 2 || text.front() != '"' || text.back() != '"') return text;
  return text.substr(1, text.size() - 2);
}

Status CheckSyncOnWrite(std::string_view wanted) {
  const std::string word = ToLower(TrimAscii(wanted));
  if (word == "default" || word == "backend") return {};
  if (word == "one" || word == "all") {
    return Fail(Errc::kUnsupported,
                "sync_on_write is not supported by this server: use dw, or a bucket type with the durability 'sync'");
  }
  return Fail(Errc::kInvalidArgument, "sync_on_write must be one of default, backend, one, all");
}

QuorumValue QuorumFromWire(uint32_t wire) {
  switch (wire) {
    case kWireOne: return QuorumValue::One();
    case kWireQuorum: return QuorumValue::Quorum();
    case kWireAll: return QuorumValue::All();
    case kWireDefault: return {};
    default: return QuorumValue::Number(wire);
  }
}

std::optional<Duration> TimeoutFromMilliseconds(uint32_t milliseconds) {
  if (milliseconds == 0) return std::nullopt;
  return std::chrono::milliseconds(milliseconds);
}

uint32_t QuorumToWire(const QuorumValue& value) {
  switch (value.kind) {
    case QuorumValue::Kind::kOne: return kWireOne;
    case QuorumValue::Kind::kQuorum: return kWireQuorum;
    case QuorumValue::Kind::kAll: return kWireAll;
    case QuorumValue::Kind::kDefault: return kWireDefault;
    case QuorumValue::Kind::kNumber: break;
  }
  return value.number;
}

Result<QuorumValue> QuorumFromText(std::string_view parameter, std::string_view text) {
  const std::string word = ToLower(TrimAscii(text));
  if (word == "one") return QuorumValue::One();
  if (word == "quorum") return QuorumValue::Quorum();
  if (word == "all") return QuorumValue::All();
  if (word == "default") return QuorumValue{};
  uint32_t number = 0;
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), number);
  if (error != std::errc() || end != word.data() + word.size() || word.size() > 9) {
    return Fail(Errc::kInvalidArgument, fmt::format("{} query parameter must be an integer or one of the following "
                                                    "words: 'one', 'quorum' or 'all'",
                                                    parameter));
  }
  return QuorumValue::Number(number);
}

Status ValidateBucket(const ObjectKey& key, const ApiLimits& limits) {
  if (auto type = ValidatePart("Type", key.type, limits); !type) return type;
  return ValidatePart("Bucket", key.bucket, limits);
}

Status ValidateKey(const ObjectKey& key, const ApiLimits& limits) {
  if (auto bucket = ValidateBucket(key, limits); !bucket) return bucket;
  // The limit is that of the name that clients of Redis know.
  if (key.key.size() > limits.key_bytes_max && redis::IsRedisKey(key))
    return ValidatePart("Key", std::string(redis::KeyIn(key.key)), limits);
  return ValidatePart("Key", key.key, limits);
}

Status NormalizeContent(Content* content) {
  for (const std::string* text : {&content->content_type, &content->charset, &content->content_encoding}) {
    if (std::ranges::any_of(*text, IsControl)) {
      return Fail(Errc::kInvalidArgument, "a content type, charset or encoding must not contain control characters");
    }
  }
  for (const Content::Link& link : content->links) {
    if (link.bucket.empty() || link.key.empty())
      return Fail(Errc::kInvalidArgument, "a link must have a bucket and a key");
  }
  for (auto& [field, value] : content->indexes) {
    field = ToLower(field);
    if (field.ends_with("_bin") || field == "$bucket" || field == "$key") continue;
    if (!field.ends_with("_int")) {
      return Fail(Errc::kInvalidArgument, fmt::format("Unknown field type for field: '{}'.", field));
    }
    auto number = WholeNumber(value);
    if (!number) {
      return Fail(Errc::kInvalidArgument, fmt::format("Could not parse field '{}', value '{}'.", field, value));
    }
    value = std::move(*number);
  }
  return {};
}

std::string GenerateObjectKey(Random& random) {
  static constexpr char kAlphabet[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  std::string out;
  while (out.size() < 27) {
    // One random number gives nine characters, since 62^9 < 2^64; the bias is below 2^-10.
    uint64_t draw = random.Secret();
    for (int i = 0; i < 9; ++i, draw /= 62) out += kAlphabet[draw % 62];
  }
  return out;
}

std::vector<const Sibling*> SortedSiblings(const Object& object) {
  std::vector<const Sibling*> out;
  for (const Sibling& sibling : object.siblings) out.push_back(&sibling);
  std::sort(out.begin(), out.end(), [](const Sibling* a, const Sibling* b) {
    const int by_value = a->content.value.compare(b->content.value);
    if (by_value != 0) return by_value < 0;
    return std::pair(!a->tombstone, a->dot) < std::pair(!b->tombstone, b->dot);
  });
  return out;
}

std::string RiakErrorText(const Error& error) {
  if (error.code == Errc::kOverloaded) return "overload";
  const std::optional<std::string> term = error.code == Errc::kUnavailable ? std::nullopt : TermOf(error);
  return term ? *term : FullText(error);
}

}  // namespace dynamo

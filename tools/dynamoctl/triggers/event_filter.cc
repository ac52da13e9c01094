#include "tools/dynamoctl/triggers/event_filter.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <span>

#include "tools/dynamoctl/tables/table_client.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

// The places of a record. A pattern for any other would silently drop all records.
enum class Level : uint8_t { kRecord, kChange, kIdentity, kItem, kAttribute, kLeaf };

constexpr std::array<std::string_view, 8> kFieldsOfRecord{"eventName",    "dynamodb",  "userIdentity",   "eventID",
                                                          "eventVersion", "awsRegion", "eventSourceARN", "eventSource"};
constexpr std::array<std::string_view, 7> kFieldsOfChange{
    "Keys", "NewImage", "OldImage", "SequenceNumber", "SizeBytes", "StreamViewType", "ApproximateCreationDateTime"};
constexpr std::array<std::string_view, 2> kFieldsOfIdentity{"type", "principalId"};
constexpr std::array<std::string_view, 10> kTypesOfAttribute{"S", "N", "B", "BOOL", "NULL", "SS", "NS", "BS", "M", "L"};
constexpr std::array<std::string_view, 3> kNamesOfEvents{"INSERT", "MODIFY", "REMOVE"};

tl::unexpected<Error> BadPattern(const std::string& path, std::string_view why) {
  return Fail(Errc::kInvalidArgument, fmt::format("{} {}", path.empty() ? "it" : path, why));
}

// Empty: any name will do.
std::span<const std::string_view> FieldsAt(Level level) {
  switch (level) {
    case Level::kRecord: return kFieldsOfRecord;
    case Level::kChange: return kFieldsOfChange;
    case Level::kIdentity: return kFieldsOfIdentity;
    case Level::kAttribute: return kTypesOfAttribute;
    default: return {};
  }
}

Level LevelOfField(Level level, std::string_view name) {
  if (level == Level::kRecord && name == "dynamodb") return Level::kChange;
  if (level == Level::kRecord && name == "userIdentity") return Level::kIdentity;
  if (level == Level::kChange && (name == "Keys" || name.ends_with("Image"))) return Level::kItem;
  if (level == Level::kItem || (level == Level::kAttribute && name == "L")) return Level::kAttribute;
  if (level == Level::kAttribute && name == "M") return Level::kItem;
  return Level::kLeaf;
}

Status CheckExactValue(const json::value& value, const std::string& path) {
  if (value.is_structured()) return BadPattern(path, "has a list or an object in place of a value");
  const std::string_view field = std::string_view(path).substr(path.rfind('.') + 1);
  if (field == "BOOL" || field == "NULL")
    return value.is_bool() ? Status() : BadPattern(path, "needs true or false, without quotes");
  if (field == "SizeBytes" || field == "ApproximateCreationDateTime")
    return value.is_number() ? Status() : BadPattern(path, "needs numbers, without quotes");
  if (!value.is_string()) return BadPattern(path, "needs its values in quotes, as records have them");
  if (path == "eventName" && std::ranges::count(kNamesOfEvents, value.get_string()) == 0)
    return BadPattern(path, "is INSERT, MODIFY or REMOVE");
  return {};
}

Status CheckMatcher(const json::value& matcher, const std::string& path) {
  if (!matcher.is_object()) return CheckExactValue(matcher, path);
  if (matcher.get_object().size() != 1) return BadPattern(path, "needs one operator in each object");
  const std::string_view name = matcher.get_object().begin()->key();
  const json::value& operand = matcher.get_object().begin()->value();
  if (name == "prefix") return operand.is_string() ? Status() : BadPattern(path, "needs a string as its prefix");
  if (name == "exists") return operand.is_bool() ? Status() : BadPattern(path, "needs true or false after exists");
  if (name != "anything-but")
    return BadPattern(path, fmt::format("has the operator {}; filters have prefix, exists and anything-but", name));
  if (operand.is_object() && !operand.get_object().contains("prefix"))
    return BadPattern(path, "needs values or a prefix after anything-but");
  if (!operand.is_array()) return CheckMatcher(operand, path);
  for (const json::value& value : operand.get_array()) {
    if (Status valid = CheckExactValue(value, path); !valid) return valid;
  }
  return {};
}

Status CheckPattern(const json::value& pattern, Level level, const std::string& path) {
  if (level == Level::kLeaf) {
    if (!pattern.is_array() || pattern.get_array().empty())
      return BadPattern(path, R"(needs a list of values or operators, such as ["a", {"prefix": "b"}])");
    for (const json::value& matcher : pattern.get_array()) {
      if (Status valid = CheckMatcher(matcher, path); !valid) return valid;
    }
    return {};
  }
  if (!pattern.is_object() || pattern.get_object().empty()) {
    return BadPattern(path, level == Level::kAttribute ? R"(needs the attribute's type, as in {"S": ["paid"]})"
                                                       : "needs an object with at least one field");
  }
  const std::span<const std::string_view> known = FieldsAt(level);
  for (const json::key_value_pair& field : pattern.get_object()) {
    const std::string_view name = field.key();
    if (name == "$or") return BadPattern(path, "has the operator $or; give several filters instead");
    if (!known.empty() && std::ranges::count(known, name) == 0)
      return BadPattern(path, fmt::format("has {}, but records have {} there", name, fmt::join(known, ", ")));
    const std::string inner = path.empty() ? std::string(name) : fmt::format("{}.{}", path, name);
    if (Status valid = CheckPattern(field.value(), LevelOfField(level, name), inner); !valid) return valid;
  }
  return {};
}

bool MatchesValue(const json::value& matcher, const json::value& value) {
  if (matcher.is_number() && value.is_number()) return matcher.to_number<double>() == value.to_number<double>();
  if (!matcher.is_object()) return matcher == value;
  const std::string_view name = matcher.get_object().begin()->key();
  const json::value& operand = matcher.get_object().begin()->value();
  if (name == "exists") return operand.get_bool();
  if (name == "prefix") return value.is_string() && value.get_string().starts_with(operand.get_string());
  if (!operand.is_array()) return !MatchesValue(operand, value);
  return std::ranges::none_of(operand.get_array(),
                              [&value](const json::value& one) { return MatchesValue(one, value); });
}

// `value`: nullptr if the record lacks the field. A list matches if one of its elements does.
bool MatchesPattern(const json::value& pattern, const json::value* value) {
  if (value != nullptr && value->is_array()) {
    if (value->get_array().empty()) return MatchesPattern(pattern, nullptr);
    return std::ranges::any_of(value->get_array(),
                               [&](const json::value& one) { return MatchesPattern(pattern, &one); });
  }
  if (pattern.is_array()) {
    return std::ranges::any_of(pattern.get_array(), [value](const json::value& matcher) {
      return value != nullptr ? MatchesValue(matcher, *value) : MemberOf(matcher, "exists") == false;
    });
  }
  const json::object* const object = value != nullptr ? value->if_object() : nullptr;
  return std::ranges::all_of(pattern.get_object(), [object](const json::key_value_pair& field) {
    return MatchesPattern(field.value(), object != nullptr ? object->if_contains(field.key()) : nullptr);
  });
}

}  // namespace

Result<EventFilter> EventFilter::Parse(const std::vector<std::string>& patterns) {
  EventFilter filter;
  for (const std::string& text : patterns) {
    Result<json::value> pattern = ParseDocument(text);
    const Status valid =
        pattern.and_then([](const json::value& read) { return CheckPattern(read, Level::kRecord, ""); });
    if (!valid) return Fail(Errc::kInvalidArgument, fmt::format("the filter {}: {}", text, valid.error().message));
    filter.patterns_.push_back(*std::move(pattern));
  }
  return filter;
}

bool EventFilter::Passes(const json::value& record) const {
  return patterns_.empty() ||
         std::ranges::any_of(patterns_, [&record](const json::value& one) { return MatchesPattern(one, &record); });
}

}  // namespace dynamo::ctl

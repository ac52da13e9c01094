#include "tools/dynamoctl/tables/position_tag.h"

#include <fmt/format.h>

#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

constexpr char kPositionTagKey[] = "dynamo:imported-until";
constexpr char kBegunText[] = "v1 begun";

PositionTag::Note ParseNote(const std::string& text) {
  if (std::optional<ImportPosition> position = ParsePosition(text)) return *std::move(position);
  return text == kBegunText ? PositionTag::NoPosition::kBegun : PositionTag::NoPosition::kUnknown;
}

std::string NoteText(const PositionTag::Note& note) {
  if (const auto* const position = std::get_if<ImportPosition>(&note)) return PositionText(*position);
  return std::get<PositionTag::NoPosition>(note) == PositionTag::NoPosition::kBegun ? kBegunText : "v1 unknown";
}

}  // namespace

PositionTag::PositionTag(TableClient client, const json::value& description, std::ostream* notes)
    : client_(std::move(client)), arn_(StringIn(description, "TableArn")), notes_(notes) {}

Result<PositionTag::Note> PositionTag::Read() {
  const Result<json::value> answer = Call("ListTagsOfResource", {});
  if (!answer) return Fail(answer.error());
  for (const json::value& tag : ArrayIn(*answer, "Tags")) {
    if (StringIn(tag, "Key") == kPositionTagKey) return ParseNote(StringIn(tag, "Value"));
  }
  return NoPosition::kUnknown;
}

Status PositionTag::Write(const Note& note) {
  json::object request;
  request["Tags"].emplace_array().push_back(json::object{{"Key", kPositionTagKey}, {"Value", NoteText(note)}});
  return Call("TagResource", std::move(request)).map([](const auto&) {});
}

Result<json::value> PositionTag::Call(std::string_view operation, json::object request) {
  if (is_refused_) return json::value();
  request["ResourceArn"] = arn_;
  Result<json::value> answer = client_.CallAsGiven(operation, request);
  if (answer || (answer.error().code != Errc::kUnsupported && answer.error().code != Errc::kCorrupt)) return answer;
  is_refused_ = true;
  PrintMessage(*notes_,
               fmt::format("warning: the order of imports into table {} cannot be checked without its tag {}: {}",
                           client_.table(), kPositionTagKey, answer.error().message));
  return json::value();
}

}  // namespace dynamo::ctl

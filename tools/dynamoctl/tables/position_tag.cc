#include "tools/dynamoctl/tables/position_tag.h"

#include <fmt/format.h>

#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

constexpr char kPositionTagKey[] = "dynamo:imported-until";

}  // namespace

PositionTag::PositionTag(TableClient client, const json::value& description, std::ostream* notes)
    : client_(std::move(client)), arn_(StringIn(description, "TableArn")), notes_(notes) {}

Result<std::optional<ImportPosition>> PositionTag::Read() {
  const Result<json::value> answer = Call("ListTagsOfResource", {});
  if (!answer) return Fail(answer.error());
  for (const json::value& tag : ArrayIn(*answer, "Tags")) {
    if (StringIn(tag, "Key") == kPositionTagKey) return ParsePosition(StringIn(tag, "Value"));
  }
  return std::nullopt;
}

Status PositionTag::Write(const ImportPosition& position) {
  json::object request;
  request["Tags"].emplace_array().push_back(json::object{{"Key", kPositionTagKey}, {"Value", PositionText(position)}});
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

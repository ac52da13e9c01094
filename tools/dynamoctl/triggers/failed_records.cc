#include "tools/dynamoctl/triggers/failed_records.h"

#include <fmt/format.h>

#include "tools/dynamoctl/streams/problems.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

constexpr size_t kPartBytesMax = 350'000;

json::object KeyOfHead(const std::string& id) { return KeyInStateTable("failed", id); }

json::object KeyOfPart(const std::string& id, uint64_t part) {
  return KeyInStateTable("record", fmt::format("{}/{}", id, part));
}

// Each part is text of its own.
std::string_view TakePart(std::string_view* text) {
  size_t end = std::min(text->size(), kPartBytesMax);
  while (end < text->size() && ((*text)[end] & 0xc0) == 0x80) --end;
  const std::string_view part = text->substr(0, end);
  text->remove_prefix(end);
  return part;
}

}  // namespace

// A Retries that has given up stays so.
Result<json::value> FailedRecords::Call(std::string_view operation, json::object request) {
  request["TableName"] = client_.table();
  return Retries(retry_).Run([&] { return client_.SendOnce(operation, request); });
}

Status FailedRecords::Store(const std::string& stream_arn, const EventRecord& record, const std::string& reason) {
  const std::string id = fmt::format("{}/{:0>40}", stream_arn.substr(stream_arn.rfind('/') + 1), record.sequence);
  uint64_t parts = 0;
  for (std::string_view left = record.json; !left.empty(); ++parts) {
    json::object part = KeyOfPart(id, parts);
    part["text"] = TextAttribute(TakePart(&left));
    if (const auto put = Call("PutItem", {{"Item", std::move(part)}}); !put) return Fail(put.error());
  }
  json::object head = KeyOfHead(id);
  head["reason"] = TextAttribute(ReplaceInvalidUtf8(reason));
  head["failedMicros"] = NumberAttribute(SystemTime());
  head["partitionKey"] = TextAttribute(record.partition_key);
  head["parts"] = NumberAttribute(parts);
  return Call("PutItem", {{"Item", std::move(head)}}).map([](const auto&) {});
}

Status FailedRecords::QueryHeads(const char* select, const std::function<Result<bool>(const json::value&)>& take) {
  json::object request{{"KeyConditionExpression", "kind = :kind"}, {"ConsistentRead", true}, {"Select", select}};
  request["ExpressionAttributeValues"].emplace_object()[":kind"] = TextAttribute("failed");
  for (;;) {
    const Result<json::value> page = Call("Query", request);
    const Result<bool> wants_more = page.and_then(take);
    if (!wants_more) return Fail(wants_more.error());
    if (!*wants_more || !MemberOf(*page, "LastEvaluatedKey").is_object()) return {};
    request["ExclusiveStartKey"] = MemberOf(*page, "LastEvaluatedKey");
  }
}

Result<uint64_t> FailedRecords::Count() {
  uint64_t count = 0;
  const Status counted = QueryHeads("COUNT", [&count](const json::value& page) -> Result<bool> {
    boost::system::error_code counts_as_zero;
    count += MemberOf(page, "Count").to_number<uint64_t>(counts_as_zero);
    return count < kCountedMax;
  });
  return counted.map([&count] { return count; });
}

Result<std::optional<FailedRecord>> FailedRecords::Complete(const json::value& head) {
  FailedRecord failed{TextAttributeIn(head, "id"),
                      TextAttributeIn(head, "reason"),
                      NumberAttributeIn(head, "failedMicros"),
                      {},
                      NumberAttributeIn(head, "parts")};
  std::string text;
  for (uint64_t part = 0; part < failed.parts; ++part) {
    const Result<json::value> got = Call("GetItem", {{"Key", KeyOfPart(failed.id, part)}, {"ConsistentRead", true}});
    if (!got) return Fail(got.error());
    if (MemberOf(*got, "Item").is_null()) return std::nullopt;
    text += TextAttributeIn(MemberOf(*got, "Item"), "text");
  }
  const Result<json::value> record = ParseDocument(text);
  if (!record) {
    return Fail(Errc::kCorrupt, fmt::format("the failed record {} in table {}: {}", failed.id, client_.table(),
                                            record.error().message));
  }
  failed.record = {SequenceOfRecord(*record), TextAttributeIn(head, "partitionKey"), CreationOfRecord(*record),
                   std::move(text)};
  return failed;
}

Status FailedRecords::Visit(const std::function<Status(const FailedRecord&)>& take) {
  return QueryHeads("ALL_ATTRIBUTES", [&](const json::value& page) -> Result<bool> {
    for (const json::value& head : ArrayIn(page, "Items")) {
      const Result<std::optional<FailedRecord>> failed = Complete(head);
      if (!failed) return Fail(failed.error());
      if (Status taken = *failed ? take(**failed) : Status(); !taken) return Fail(std::move(taken.error()));
    }
    return true;
  });
}

Status FailedRecords::Delete(const FailedRecord& failed) {
  if (const auto deleted = Call("DeleteItem", {{"Key", KeyOfHead(failed.id)}}); !deleted) return Fail(deleted.error());
  for (uint64_t part = 0; part < failed.parts; ++part) {
    const auto deleted = Call("DeleteItem", {{"Key", KeyOfPart(failed.id, part)}});
    if (!deleted) return Fail(deleted.error());
  }
  return {};
}

}  // namespace dynamo::ctl

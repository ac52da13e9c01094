#include "tools/dynamoctl/streams/stream_client.h"

#include <fmt/format.h>

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

// The ARN also has a region, which for a node is that of the request.
std::string_view LabelInArn(std::string_view arn) { return arn.substr(arn.rfind('/') + 1); }

ListedShard ListedShardIn(const json::value& shard) {
  const json::value& range = MemberOf(shard, "SequenceNumberRange");
  return {StringIn(shard, "ShardId"), StringIn(shard, "ParentShardId"), StringIn(range, "StartingSequenceNumber"),
          !StringIn(range, "EndingSequenceNumber").empty()};
}

StreamListing::State StreamStateNamed(std::string_view status) {
  if (status == "ENABLING") return StreamListing::State::kEnabling;
  return status == "DISABLED" ? StreamListing::State::kDisabled : StreamListing::State::kEnabled;
}

const char* IteratorTypeOf(const ShardPosition& position) {
  switch (position.kind) {
    case ShardPosition::Kind::kOldest: return "TRIM_HORIZON";
    case ShardPosition::Kind::kAt: return "AT_SEQUENCE_NUMBER";
    case ShardPosition::Kind::kAfter: return "AFTER_SEQUENCE_NUMBER";
    default: return "LATEST";
  }
}

// The detail of an error that this client finds by itself.
struct FoundTrimmed {};

}  // namespace

bool IsTrimmed(const Error& error) {
  return error.As<FoundTrimmed>() != nullptr || ExceptionOf(error) == "TrimmedDataAccessException";
}

std::string SequenceOfRecord(const json::value& record) {
  return StringIn(MemberOf(record, "dynamodb"), "SequenceNumber");
}

WallMicros TimeIn(const json::value& object, std::string_view name) {
  boost::system::error_code counts_as_zero;
  const auto seconds = MemberOf(object, name).to_number<double>(counts_as_zero);
  return static_cast<WallMicros>(std::clamp(seconds, 0.0, 1e12)) * 1'000'000;
}

WallMicros CreationOfRecord(const json::value& record) {
  return TimeIn(MemberOf(record, "dynamodb"), "ApproximateCreationDateTime");
}

Result<std::string> StreamClient::EnabledStream() {
  const Result<json::value> answer =
      TableClient(&table_, &no_retries_, kStreamSilenceMax).SendOnce("DescribeTable", {{"TableName", table_.table}});
  if (!answer) return Fail(answer.error());
  const json::value& table = MemberOf(*answer, "Table");
  if (MemberOf(MemberOf(table, "StreamSpecification"), "StreamEnabled") == true)
    return StringIn(table, "LatestStreamArn");
  return Fail(Errc::kNotFound,
              fmt::format("table {0} has no stream; enable one: aws dynamodb update-table --table-name {0} "
                          "--stream-specification StreamEnabled=true,StreamViewType=NEW_AND_OLD_IMAGES",
                          table_.table));
}

Result<std::string> StreamClient::StreamAfter(const std::string& arn) {
  std::string next;
  for (json::object request{{"TableName", table_.table}};;) {
    const Result<json::value> page = client_.SendOnce("ListStreams", request);
    if (!page && page.error().code == Errc::kNotFound) return "";
    if (!page) return Fail(page.error());
    for (const json::value& stream : ArrayIn(*page, "Streams")) {
      const std::string label = StringIn(stream, "StreamLabel");
      if (label > LabelInArn(arn) && (next.empty() || label < LabelInArn(next))) next = StringIn(stream, "StreamArn");
    }
    const std::string last = StringIn(*page, "LastEvaluatedStreamArn");
    if (last.empty()) break;
    request["ExclusiveStartStreamArn"] = last;
  }
  if (!next.empty()) return next;
  // A label is a time, and the clock may have been ahead.
  Result<std::string> enabled = EnabledStream();
  if (enabled ? LabelInArn(*enabled) == LabelInArn(arn) : enabled.error().code == Errc::kNotFound) return "";
  return enabled;
}

Result<StreamListing> StreamClient::List(const std::string& arn) {
  StreamListing listing{arn, ""};
  for (json::object request{{"StreamArn", arn}};;) {
    const Result<json::value> answer = client_.SendOnce("DescribeStream", request);
    if (!answer) return Fail(answer.error());
    const json::value& page = MemberOf(*answer, "StreamDescription");
    // Only a stream that was disabled before the first page has no shard that the pages lack.
    if (!request.contains("ExclusiveStartShardId")) listing.state = StreamStateNamed(StringIn(page, "StreamStatus"));
    listing.created_us = TimeIn(page, "CreationRequestDateTime");
    for (const json::value& key : ArrayIn(page, "KeySchema")) {
      if (StringIn(key, "KeyType") == "HASH") listing.partition_key = StringIn(key, "AttributeName");
    }
    for (const json::value& shard : ArrayIn(page, "Shards")) listing.shards.push_back(ListedShardIn(shard));
    const std::string last = StringIn(page, "LastEvaluatedShardId");
    if (last.empty()) return listing;
    request["ExclusiveStartShardId"] = last;
  }
}

Result<std::string> StreamClient::Open(const std::string& arn, const std::string& shard, ShardPosition* position) {
  json::object request{{"StreamArn", arn}, {"ShardId", shard}, {"ShardIteratorType", IteratorTypeOf(*position)}};
  if (!position->sequence.empty()) request["SequenceNumber"] = position->sequence;
  const Result<json::value> answer = client_.SendOnce("GetShardIterator", request);
  if (!answer) return Fail(answer.error());
  std::string iterator = StringIn(*answer, "ShardIterator");
  if (iterator.empty()) return Fail(Errc::kCorrupt, "the answer to GetShardIterator has no iterator");
  // The first number of a node's shard names no record, and so is never trimmed.
  const std::string preceding = StringIn(*answer, "PrecedingSequenceNumber");
  if (preceding.empty()) return iterator;
  if (!position->sequence.empty() && preceding != position->sequence)
    return Fail({Errc::kNotFound, "the first records of the shard are gone", Effect::kNone, FoundTrimmed()});
  *position = {ShardPosition::Kind::kAfter, preceding};
  return iterator;
}

Result<RecordsPage> StreamClient::Read(const std::string& iterator, std::unique_lock<std::mutex>* if_long) {
  Result<json::value> answer = client_.SendOnce("GetRecords", {{"ShardIterator", iterator}}, if_long);
  if (!answer) return Fail(std::move(answer.error()));
  json::array* const records = answer->get_object()["Records"].if_array();
  const auto lacks_number = [](const json::value& record) { return SequenceOfRecord(record).empty(); };
  // Otherwise any empty object would end the shard.
  if (records == nullptr || std::ranges::any_of(*records, lacks_number))
    return Fail(Errc::kCorrupt, "the answer to GetRecords has no valid records");
  return RecordsPage{std::move(*records), StringIn(*answer, "NextShardIterator")};
}

}  // namespace dynamo::ctl

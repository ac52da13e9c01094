#include "tools/dynamoctl/streams/checkpoints.h"

#include <fmt/format.h>

#include "common/base/steady_now.h"
#include "common/base/text.h"
#include "common/users/users.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

json::object KeyOfCheckpoint() { return KeyInStateTable("reader", "checkpoint"); }

json::array KeySchemaOfStateTable() {
  return {json::object{{"AttributeName", "kind"}, {"KeyType", "HASH"}},
          json::object{{"AttributeName", "id"}, {"KeyType", "RANGE"}}};
}

json::object ItemOf(const Checkpoint& checkpoint) {
  json::object shards;
  for (const auto& [shard, position] : checkpoint.positions) shards[shard] = TextAttribute(ShardPositionText(position));
  json::object item = KeyOfCheckpoint();
  item["source"] = TextAttribute(checkpoint.source);
  item["stream"] = TextAttribute(checkpoint.stream_arn);
  item["shards"].emplace_object()["M"] = std::move(shards);
  item["gapMicros"] = NumberAttribute(checkpoint.gap_us);
  if (!checkpoint.note.empty()) item["note"] = TextAttribute(checkpoint.note);
  return item;
}

Result<Checkpoint> CheckpointIn(const json::value& item, const std::string& table) {
  Checkpoint checkpoint{TextAttributeIn(item, "source"), TextAttributeIn(item, "stream")};
  checkpoint.gap_us = NumberAttributeIn(item, "gapMicros");
  checkpoint.note = TextAttributeIn(item, "note");
  const json::value& shards = MemberOf(MemberOf(item, "shards"), "M");
  if (!shards.is_object()) return checkpoint;
  for (const json::key_value_pair& shard : shards.get_object()) {
    const std::optional<ShardPosition> position = ParseShardPosition(StringIn(shard.value(), "S"));
    if (!position)
      return Fail(Errc::kCorrupt,
                  fmt::format("table {} has no valid position for {}", table, std::string(shard.key())));
    checkpoint.positions[shard.key()] = *position;
  }
  return checkpoint;
}

}  // namespace

json::object TextAttribute(std::string_view text) { return {{"S", text}}; }
json::object NumberAttribute(uint64_t number) { return {{"N", std::to_string(number)}}; }

std::string TextAttributeIn(const json::value& item, std::string_view name) {
  return StringIn(MemberOf(item, name), "S");
}

uint64_t NumberAttributeIn(const json::value& item, std::string_view name) {
  return IntegerIn<uint64_t>(StringIn(MemberOf(item, name), "N")).value_or(0);
}

json::object KeyInStateTable(std::string_view kind, std::string_view id) {
  return {{"kind", TextAttribute(kind)}, {"id", TextAttribute(id)}};
}

bool IsStateTable(const json::value& description) {
  return ArrayIn(description, "KeySchema") == KeySchemaOfStateTable();
}

Result<Checkpoint> PeekAtCheckpoint(TableClient* client) {
  const Result<json::value> answer = client->Call("GetItem", {{"Key", KeyOfCheckpoint()}, {"ConsistentRead", true}});
  if (answer) return CheckpointIn(MemberOf(*answer, "Item"), client->table());
  // A table of that name may have another key.
  const bool is_absent = answer.error().code == Errc::kNotFound || ExceptionOf(answer.error()) == "ValidationException";
  if (is_absent) return Checkpoint();
  return Fail(answer.error());
}

Status EnsureStateTable(TableClient* client) {
  Result<json::value> described = client->Call("DescribeTable");
  if (!described && described.error().code == Errc::kNotFound) {
    const json::array attributes{json::object{{"AttributeName", "kind"}, {"AttributeType", "S"}},
                                 json::object{{"AttributeName", "id"}, {"AttributeType", "S"}}};
    const Result<json::value> created = client->Call("CreateTable", {{"KeySchema", KeySchemaOfStateTable()},
                                                                     {"AttributeDefinitions", attributes},
                                                                     {"BillingMode", "PAY_PER_REQUEST"}});
    if (!created && ExceptionOf(created.error()) != "ResourceInUseException") return Fail(created.error());
    described = client->Call("DescribeTable");
  }
  if (!described) return Fail(std::move(described.error()));
  const json::value& table = MemberOf(*described, "Table");
  if (!IsStateTable(table))
    return Fail(Errc::kConflict, fmt::format("table {} exists, and has another key than kind and id", client->table()));
  if (const std::string state = StringIn(table, "TableStatus"); state == "CREATING" || state == "DELETING")
    return Fail(Errc::kConflict, fmt::format("table {} is {}; try again when that has ended", client->table(), state));
  return {};
}

Checkpoints::Checkpoints(const TableAddress* state_table)
    : client_(state_table, &no_retries_, kStreamSilenceMax), id_(DrawSecret()) {}

bool Checkpoints::is_held() const { return SteadyNow() < held_until_.load(); }

Result<std::optional<Checkpoint>> Checkpoints::TryToAcquire() {
  const Result<json::value> answer = client_.SendOnce(
      "GetItem", {{"TableName", client_.table()}, {"Key", KeyOfCheckpoint()}, {"ConsistentRead", true}});
  if (!answer) return Fail(answer.error());
  const json::value& item = MemberOf(*answer, "Item");
  const uint64_t beat = NumberAttributeIn(item, "beat");
  const std::string holder = TextAttributeIn(item, "holder");
  if (beat != beat_ || holder != holder_seen_) beat_seen_at_ = SteadyNow();
  beat_ = beat;
  holder_seen_ = holder;
  if (!holder.empty() && holder != id_ && SteadyNow() < beat_seen_at_ + kTakenOverAfter) return std::nullopt;
  Result<Checkpoint> checkpoint = CheckpointIn(item, client_.table());
  if (!checkpoint) return Fail(std::move(checkpoint.error()));
  const Status taken = Write(*checkpoint, id_, beat);
  if (!taken && taken.error().code == Errc::kConflict) return std::nullopt;
  if (!taken) return Fail(taken.error());
  return *std::move(checkpoint);
}

Status Checkpoints::Write(const Checkpoint& checkpoint, const std::string& holder, std::optional<uint64_t> seen_beat) {
  json::object item = ItemOf(checkpoint);
  item["holder"] = TextAttribute(holder);
  item["beat"] = NumberAttribute(++beat_);
  json::object request{{"TableName", client_.table()}, {"Item", std::move(item)}};
  json::object& values = request["ExpressionAttributeValues"].emplace_object();
  if (seen_beat) {
    values[":seen"] = NumberAttribute(*seen_beat);
    request["ConditionExpression"] = "attribute_not_exists(beat) OR beat = :seen";
  } else {
    // A write that has timed out may still arrive after a later one.
    values[":self"] = TextAttribute(id_);
    values[":beat"] = NumberAttribute(beat_);
    request["ConditionExpression"] = "holder = :self AND beat < :beat";
  }
  if (holder.empty()) held_until_ = TimePoint();
  const TimePoint sent = SteadyNow();
  const Result<json::value> answer = client_.SendOnce("PutItem", request);
  if (answer && !holder.empty()) held_until_ = sent + kHeldFor;
  if (answer) return {};
  if (ExceptionOf(answer.error()) != "ConditionalCheckFailedException") return Fail(answer.error());
  held_until_ = TimePoint();
  return Fail(Errc::kConflict, "another process has taken the lease");
}

}  // namespace dynamo::ctl

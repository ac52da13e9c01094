// The operations of DynamoDB Streams.
#include <boost/json/serialize.hpp>
#include <numeric>

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/item_json.h"
#include "node/api/dynamodb/operations.h"
#include "node/api/dynamodb/table_description.h"
#include "node/api/dynamodb/tokens.h"
#include "node/core/table/stream_shards.h"
#include "node/env/async/task_group.h"

namespace dynamo::dynamodb {
namespace {

constexpr WallMicros kIteratorValidMicros = 900'000'000;
constexpr int64_t kListedStreamsMax = 100, kListedShardsMax = 100, kRecordsMax = 1000;

struct StreamName {
  std::string table, label;

  std::string text() const { return table + '/' + label; }
};

Result<StreamName> StreamNameIn(std::string_view arn) {
  constexpr std::string_view kMiddle = "/stream/";
  const std::string_view resource = TableNameIn(arn);
  const size_t middle = resource.find(kMiddle);
  if (resource == arn || middle == std::string_view::npos || !table::IsValidName(resource.substr(0, middle)))
    return Invalid("Invalid StreamArn");
  return StreamName{std::string(resource.substr(0, middle)), std::string(resource.substr(middle + kMiddle.size()))};
}

// The Kinesis adapter takes the first number as the shard's time of creation.
std::string ShardIdOf(const table::Stream& stream, uint32_t shard) {
  const auto [generation, number] = table::PlaceOfShard(stream, shard);
  const WallMicros created_us = generation == 0 ? stream.created_us : stream.splits[generation - 1].created_us;
  return fmt::format("shardId-{:020}-{:06x}{:02x}", created_us / 1000, stream.id >> 40, number);
}

// nullopt: readers see no such shard.
std::optional<uint32_t> ShardWithId(const table::StreamEntry& entry, std::string_view id) {
  for (uint32_t shard = 0; shard < table::CountListedShards(entry); ++shard) {
    if (ShardIdOf(entry.stream, shard) == id) return shard;
  }
  return std::nullopt;
}

// They ascend within a shard and from a parent to its children, as numbers and as texts. No two shards share one.
std::string SequenceNumberOf(table::ShardPlace shard, table::StreamPosition position) {
  return fmt::format("{}{:019}{:05}{:0{}}", shard.generation + 1, position.version, position.count, shard.number,
                     shard.generation == 0 ? 2 : 3);
}

std::optional<table::StreamPosition> PositionOf(table::ShardPlace shard, std::string_view number) {
  constexpr size_t kCountAt = 20, kCountDigits = 5;
  if (number.size() <= kCountAt) return std::nullopt;
  const table::StreamPosition position{IntegerIn<uint64_t>(number.substr(1, kCountAt - 1)).value_or(0),
                                       IntegerIn<uint16_t>(number.substr(kCountAt, kCountDigits)).value_or(0)};
  return SequenceNumberOf(shard, position) == number ? std::optional(position) : std::nullopt;
}

tl::unexpected<Error> TrimmedData() {
  return Refuse("TrimmedDataAccessException",
                "The operation attempted to read past the oldest stream record in a shard");
}

std::string IteratorAt(const Request& request, table::ShardCursor cursor) {
  return TokenOf(ShardIterator{std::move(cursor), request.now()});
}

// A client that signs for another site gets that site's stream from DescribeTable. But as it reads the items of the
// replica here, it reads the stream of this replica too.
Async<Result<table::StreamEntry>> LoadStreamOfStandIn(Request* request, std::string name, std::string region) {
  const Regions regions = request->regions();
  if (region != request->caller->region) co_return regions.Misdirected("ARN", region);
  const Result<table::TablePtr> table = co_await request->tables->Load(name, request->deadline);
  if (!table && table.error().code != Errc::kNotFound) co_return Fail(table.error());
  if (!table || !regions.StandsIn((*table)->definition, region)) co_return regions.Misdirected("ARN", region);
  const StreamName own{std::move(name), (*table)->definition.latest_stream_label};
  if (own.label.empty()) co_return regions.Misdirected("ARN", region);
  co_return co_await request->tables->LoadStream(own.text(), request->deadline);
}

// The label identifies a stream, so the region matters only if this site lacks the stream.
Async<Result<table::StreamEntry>> LoadNamedStream(Request* request, bool reads) {
  const std::string_view arn = (*request)["StreamArn"].text();
  const Result<StreamName> name = StreamNameIn(arn);
  if (!name) co_return Fail(name.error());
  if (reads || !request->MaySee(name->table)) {
    if (Status allowed = request->Authorize(Permission::kReadItems, name->table); !allowed)
      co_return Fail(std::move(allowed.error()));
  }
  Result<table::StreamEntry> entry = co_await request->tables->LoadStream(name->text(), request->deadline);
  if (entry || entry.error().code != Errc::kNotFound) co_return entry;
  if (const std::string_view region = RegionOfArn(arn); request->regions().IsElsewhere(region))
    co_return co_await LoadStreamOfStandIn(request, name->table, std::string(region));
  entry.error().message += fmt::format(": Stream: {} not found", arn);
  co_return entry;
}

json::object StreamNamesJson(const Request& request, const table::StreamEntry& entry) {
  return {{"StreamArn", request.ArnOfStream(entry.table, entry.stream.label)},
          {"StreamLabel", entry.stream.label},
          {"TableName", entry.table}};
}

const char* StreamStatusOf(const table::StreamEntry& entry) {
  if (entry.closed_us != 0) return "DISABLED";
  return entry.stream.state == table::State::kActive     ? "ENABLED"
         : entry.stream.state == table::State::kCreating ? "ENABLING"
                                                         : "DISABLING";
}

Result<table::StreamPosition> StartOfIterator(const Request& request, table::ShardPlace shard,
                                              const table::ShardBounds& bounds) {
  const std::string_view type = request["ShardIteratorType"].text();
  const Parameter number = request["SequenceNumber"];
  if (type.ends_with("NUMBER") == !number)
    return Invalid("SequenceNumber {} for the ShardIteratorType {}", number ? "is not allowed" : "is required", type);
  if ((type == "AT_TIMESTAMP") == !request["Timestamp"])
    return Invalid("Timestamp and the ShardIteratorType AT_TIMESTAMP require each other");
  if (std::cmp_greater(request["Timestamp"].number(), request.now() / 1'000'000))
    return Invalid("The Timestamp is in the future");
  if (type == "TRIM_HORIZON" || type == "AT_TIMESTAMP") return {};
  std::optional<table::StreamPosition> from = number ? PositionOf(shard, number.text()) : bounds.last;
  if (!from || *from > bounds.last) return Invalid("Invalid SequenceNumber for the shard");
  // StartingSequenceNumber names no record.
  if (number && *from == table::StreamPosition()) return {};
  if (type != "AT_SEQUENCE_NUMBER") ++from->count;
  if (*from <= bounds.last_trimmed) return TrimmedData();
  return *from;
}

// Bisects the versions of the shard for the first record of that second or a later one.
Async<Result<table::StreamPosition>> FindSecond(Request* request, table::ShardCursor cursor, table::ShardBounds bounds,
                                                int64_t second) {
  if (Status room = co_await request->AwaitMemory(); !room) co_return Fail(std::move(room.error()));
  table::StreamPosition found{bounds.last_trimmed.version, bounds.last_trimmed.count + 1};
  for (uint64_t low = bounds.last_trimmed.version, high = bounds.last.version + 1; low < high;) {
    const uint64_t middle = std::midpoint(low, high);
    cursor.from = {middle == bounds.last_trimmed.version ? 0 : middle};
    const Result<table::ShardPage> page = co_await request->tables->ReadShard(cursor, 1, request->deadline);
    if (!page) co_return Fail(page.error());
    if (page->trimmed ||
        (!page->records.empty() && std::cmp_less(page->records.front().second.written_us / 1'000'000, second))) {
      low = middle + 1;
      found = {low};
    } else {
      high = middle;
    }
  }
  co_return found;
}

void WriteRecord(const Request& request, const table::Stream& stream, uint32_t shard, table::StreamPosition position,
                 const table::StreamRecord& record, std::string* out) {
  using enum table::StreamRecord::Event;
  *out += fmt::format(R"({{"eventID":"{}","eventName":"{}","eventVersion":"1.1","eventSource":"aws:dynamodb")",
                      ToHex(HashOf(table::Encode(shard, position), stream.id)),
                      record.event == kInsert   ? "INSERT"
                      : record.event == kModify ? "MODIFY"
                                                : "REMOVE");
  WriteString(request.OwnRegion(), Member("awsRegion", out));
  if (record.event == kExpire)
    *Member("userIdentity", out) += R"({"Type":"Service","PrincipalId":"dynamodb.amazonaws.com"})";
  *Member("dynamodb", out) += fmt::format(
      R"({{"ApproximateCreationDateTime":{},"SequenceNumber":"{}","StreamViewType":"{}","SizeBytes":{})",
      record.written_us / 1'000'000, SequenceNumberOf(table::PlaceOfShard(stream, shard), position), ViewTypeOf(stream),
      table::ItemSize(record.key) + table::ItemSize(record.new_image) + table::ItemSize(record.old_image));
  WriteItemJson(record.key, Member("Keys", out));
  if (!record.new_image.empty()) WriteItemJson(record.new_image, Member("NewImage", out));
  if (!record.old_image.empty()) WriteItemJson(record.old_image, Member("OldImage", out));
  *out += "}}";
}

bool PassesShardFilter(Parameter filter, const table::Stream& stream, uint32_t shard) {
  if (!filter) return true;
  const std::optional<uint32_t> parent = table::ParentOfShard(stream, shard);
  return parent && ShardIdOf(stream, *parent) == filter["ShardId"].text();
}

// `entry` outlives the call.
Async<Result<json::object>> DescribeShard(Request* request, const table::StreamEntry* entry, uint32_t shard) {
  const table::Stream& stream = entry->stream;
  const table::ShardPlace place = table::PlaceOfShard(stream, shard);
  json::object range;
  range["StartingSequenceNumber"] = SequenceNumberOf(place, {});
  if (table::IsShardClosed(*entry, shard)) {
    const auto bounds = co_await request->tables->BoundsOfShard(stream.id, shard, request->deadline);
    if (!bounds) co_return Fail(bounds.error());
    range["EndingSequenceNumber"] = SequenceNumberOf(place, bounds->last);
  }
  json::object out{{"ShardId", ShardIdOf(stream, shard)}, {"SequenceNumberRange", std::move(range)}};
  if (const std::optional<uint32_t> parent = table::ParentOfShard(stream, shard))
    out["ParentShardId"] = ShardIdOf(stream, *parent);
  co_return out;
}

}  // namespace

Async<Answer> ListStreams(Request* request) {
  const auto limit = static_cast<size_t>(std::min((*request)["Limit"].number(kListedStreamsMax), kListedStreamsMax));
  const std::string prefix = (*request)["TableName"] ? request->table_name() + '/' : "";
  const Parameter start = (*request)["ExclusiveStartStreamArn"];
  Result<std::string> after = start ? StreamNameIn(start.text()).map(&StreamName::text) : "";
  if (!after) co_return Fail(std::move(after.error()));
  json::array streams;
  for (bool more = true; more && streams.size() <= limit;) {
    const auto entries =
        co_await request->tables->ListStreams(prefix, *after, kListedStreamsMax + 1, request->deadline);
    if (!entries) co_return Fail(entries.error());
    for (const table::StreamEntry& entry : *entries) {
      if (request->MaySee(entry.table)) streams.push_back(StreamNamesJson(*request, entry));
      *after = StreamName{entry.table, entry.stream.label}.text();
    }
    more = std::ssize(*entries) > kListedStreamsMax;
  }
  json::object out;
  if (streams.size() > limit) {
    streams.resize(limit);
    out["LastEvaluatedStreamArn"] = streams.back().at("StreamArn");
  }
  out["Streams"] = std::move(streams);
  co_return json::serialize(out);
}

Async<Answer> DescribeStream(Request* request) {
  const Result<table::StreamEntry> entry = co_await LoadNamedStream(request, /*reads=*/false);
  if (!entry) co_return Fail(entry.error());
  const table::Stream& stream = entry->stream;
  json::object out = StreamNamesJson(*request, *entry);
  out["StreamStatus"] = StreamStatusOf(*entry);
  out["StreamViewType"] = ViewTypeOf(stream);
  out["CreationRequestDateTime"] = stream.created_us / 1'000'000;
  out["KeySchema"] = KeySchemaJson(entry->key);
  std::vector<Async<Result<json::object>>> descriptions;
  const int64_t limit = std::min((*request)["Limit"].number(kListedShardsMax), kListedShardsMax);
  std::string last;
  for (uint32_t shard = 0; shard < table::CountListedShards(*entry); ++shard) {
    if (ShardIdOf(stream, shard) <= (*request)["ExclusiveStartShardId"].text()) continue;
    if (!PassesShardFilter((*request)["ShardFilter"], stream, shard)) continue;
    if (std::ssize(descriptions) == limit) {
      out["LastEvaluatedShardId"] = last;
      break;
    }
    descriptions.push_back(DescribeShard(request, &*entry, shard));
    last = ShardIdOf(stream, shard);
  }
  json::array shards;
  for (Result<json::object>& shard : co_await AwaitAll(request->env->scope, std::move(descriptions))) {
    if (!shard) co_return Fail(std::move(shard.error()));
    shards.push_back(*std::move(shard));
  }
  out["Shards"] = std::move(shards);
  co_return fmt::format(R"({{"StreamDescription":{}}})", json::serialize(out));
}

Async<Answer> GetShardIterator(Request* request) {
  const Result<table::StreamEntry> entry = co_await LoadNamedStream(request, /*reads=*/true);
  if (!entry) co_return Fail(entry.error());
  const std::optional<uint32_t> shard = ShardWithId(*entry, (*request)["ShardId"].text());
  if (!shard) co_return Fail(Errc::kNotFound, "Requested resource not found: Shard does not exist");
  const Result<table::ShardBounds> bounds =
      co_await request->tables->BoundsOfShard(entry->stream.id, *shard, request->deadline);
  if (!bounds) co_return Fail(bounds.error());
  const table::ShardPlace place = table::PlaceOfShard(entry->stream, *shard);
  table::ShardCursor cursor{entry->table, entry->stream.label, *shard};
  Result<table::StreamPosition> from = StartOfIterator(*request, place, *bounds);
  if (const Parameter time = (*request)["Timestamp"]; from && time)
    from = co_await FindSecond(request, cursor, *bounds, time.number());
  if (!from) co_return Fail(from.error());
  cursor.from = *from;
  json::object out{{"ShardIterator", IteratorAt(*request, std::move(cursor))}};
  // AWS has no such member. It gives a reader a checkpoint before its first record, and shows what was trimmed.
  if ((*request)["ShardIteratorType"].text() == "LATEST") {
    out["PrecedingSequenceNumber"] = SequenceNumberOf(place, bounds->last);
  } else if (*from == table::StreamPosition()) {
    out["PrecedingSequenceNumber"] = SequenceNumberOf(place, bounds->last_trimmed);
  }
  co_return json::serialize(out);
}

Async<Answer> GetRecords(Request* request) {
  std::optional<ShardIterator> iterator = ReadToken<ShardIterator>((*request)["ShardIterator"].text());
  if (!iterator || !table::IsValidName(iterator->cursor.table)) co_return Invalid("Invalid shard iterator");
  table::ShardCursor& cursor = iterator->cursor;
  if (Status allowed = request->Authorize(Permission::kReadItems, cursor.table); !allowed)
    co_return Fail(std::move(allowed.error()));
  if (iterator->issued_us + kIteratorValidMicros < request->now())
    co_return Refuse("ExpiredIteratorException",
                     "The shard iterator has expired, because it is more than 15 minutes old");
  if (Status room = co_await request->AwaitMemory(); !room) co_return Fail(std::move(room.error()));
  auto page = co_await request->tables->ReadShard(
      cursor, static_cast<uint32_t>((*request)["Limit"].number(kRecordsMax)), request->deadline);
  if (!page) co_return Fail(page.error());
  if (page->trimmed) co_return TrimmedData();

  size_t bytes = 0;
  for (size_t i = 0; i < page->records.size(); ++i) {
    const auto& [position, record] = page->records[i];
    size_t more = 0;
    for (const table::Item* part : {&record.key, &record.new_image, &record.old_image})
      more += MeasureJson(table::AsMap(*part));
    if (i == 0 || bytes + more <= kPageJsonBytesMax) {
      bytes += more;
    } else {
      page->next = position;
      page->records.resize(i);
    }
  }
  if (Status room = co_await request->AwaitMemoryForJson(bytes); !room) co_return Fail(std::move(room.error()));
  std::string out = R"({"Records":[)";
  out.reserve(JsonBytesFor(bytes));
  for (const auto& [position, record] : page->records)
    WriteRecord(*request, page->stream, cursor.shard, position, record, Next(&out));
  out += ']';
  if (page->next) {
    cursor.from = *page->next;
    WriteString(IteratorAt(*request, cursor), Member("NextShardIterator", &out));
  }
  co_return std::move(out += '}');
}

}  // namespace dynamo::dynamodb

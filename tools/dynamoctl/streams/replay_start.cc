#include "tools/dynamoctl/streams/replay_start.h"

#include <fmt/format.h>

#include <set>

#include "tools/dynamoctl/streams/problems.h"

namespace dynamo::ctl {
namespace {

using PositionKind = ShardPosition::Kind;

constexpr WallMicros kSecondUs = 1'000'000;
// The times of records and exports come from different clocks, and a new stream misses changes for a while.
constexpr WallMicros kOverlapUs = 300 * kSecondUs;
// AWS keeps records for 24 hours.
constexpr WallMicros kKeptOnAwsUs = 23 * 3600 * kSecondUs;

ShardPosition BeginningOf(const ListedShard& shard) { return {PositionKind::kAt, shard.first_sequence}; }

// What the oldest records of a shard show.
struct ShardSeek {
  std::string last_early, first_late;  // The sequence numbers around the time. Empty: none was seen.
  bool has_ended = false;
  bool is_at_a_node = false;  // Whose retention is a setting.
};

// To stop early is safe.
Result<ShardSeek> SeekIn(const std::string& shard, WallMicros time_us, StreamClient* client, const std::string& arn,
                         Retries* retries) {
  constexpr int kEmptyPagesMax = 10;
  ShardPosition oldest;
  Result<std::string> iterator = retries->Run([&] { return client->Open(arn, shard, &oldest); });
  if (!iterator) return Fail(std::move(iterator.error()));
  ShardSeek seek;
  seek.is_at_a_node = oldest.kind != PositionKind::kOldest;
  for (int empty_pages = 0; empty_pages < kEmptyPagesMax && !iterator->empty();) {
    Result<RecordsPage> page = retries->Run([&] { return client->Read(*iterator, nullptr); });
    if (!page) return Fail(std::move(page.error()));
    for (const boost::json::value& record : page->records) {
      (CreationOfRecord(record) < time_us ? seek.last_early : seek.first_late) = SequenceOfRecord(record);
      if (!seek.first_late.empty()) return seek;
    }
    empty_pages = page->records.empty() ? empty_pages + 1 : 0;
    iterator = std::move(page->next_iterator);
  }
  seek.has_ended = iterator->empty();
  return seek;
}

// The oldest records expire while they are read.
Result<ShardSeek> SeekDespiteExpiry(const std::string& shard, WallMicros time_us, StreamClient* client,
                                    const std::string& arn, Retries* retries) {
  return retries->Run([&] {
    Result<ShardSeek> seek = SeekIn(shard, time_us, client, arn, retries);
    if (!seek && IsTrimmed(seek.error())) seek.error().code = Errc::kUnavailable;
    return seek;
  });
}

// Whether the stream has all records of the shard, and those before it.
Result<bool> HasWholeHistory(const ListedShard& shard, StreamClient* client, const StreamListing& stream,
                             Retries* retries) {
  if (!shard.parent.empty() && std::ranges::count(stream.shards, shard.parent, &ListedShard::id) == 0) return false;
  ShardPosition first = BeginningOf(shard);
  const Result<std::string> opened = retries->Run([&] { return client->Open(stream.arn, shard.id, &first); });
  if (!opened && !IsTrimmed(opened.error())) return Fail(opened.error());
  return opened.has_value();
}

}  // namespace

Result<StreamListing> ListEnabledStream(StreamClient* client, Retries* retries) {
  return retries->Run([client]() -> Result<StreamListing> {
    Result<StreamListing> stream =
        client->EnabledStream().and_then([client](const std::string& arn) { return client->List(arn); });
    if (stream && (stream->state == StreamListing::State::kEnabling || stream->shards.empty()))
      return Fail(Errc::kUnavailable, "the stream " + stream->arn + " is still being enabled");
    return stream;
  });
}

Result<ShardPositions> PositionsBeforeNow(StreamClient* client, const StreamListing& stream, Retries* retries) {
  ShardPositions positions = FirstPositions(stream.shards, StartingPosition::kLatest);
  std::map<std::string, std::string> iterators;  // Of the shards whose latest position has no number.
  for (const ListedShard& shard : stream.shards) {
    ShardPosition& position = positions[shard.id];
    // Otherwise a record of the parent would be replayed, and a later one of the same item left out.
    const auto parent = positions.find(shard.parent);
    if (parent != positions.end() && parent->second.kind != PositionKind::kEnded) position = BeginningOf(shard);
    if (position.kind != PositionKind::kLatest) continue;
    Result<std::string> iterator = retries->Run([&] { return client->Open(stream.arn, shard.id, &position); });
    if (!iterator) return Fail(std::move(iterator.error()));
    if (position.kind != PositionKind::kLatest) continue;
    position = BeginningOf(shard);
    iterators[shard.id] = *std::move(iterator);
  }
  // On AWS, a busy shard soon has a record with a number. A quiet one is replayed whole, and is at most hours old.
  if (!iterators.empty()) std::this_thread::sleep_for(std::chrono::seconds(1));
  for (const auto& [shard, iterator] : iterators) {
    const Result<RecordsPage> page = retries->Run([&] { return client->Read(iterator, nullptr); });
    if (!page) return Fail(page.error());
    if (!page->records.empty()) positions[shard] = {PositionKind::kAfter, SequenceOfRecord(page->records.back())};
  }
  return positions;
}

Result<ShardPositions> PositionsBefore(WallMicros time_us, WallMicros table_created_us, StreamClient* client,
                                       const StreamListing& stream, Retries* retries) {
  const WallMicros from_us = time_us - std::min(time_us, kOverlapUs);
  if (stream.created_us > from_us && stream.created_us != table_created_us)
    return Fail(Errc::kConflict, "the stream was not yet enabled five minutes before that time");
  ShardPositions positions;
  std::set<std::string> early;  // Shards that have ended before the time.
  // Children are listed after their parents.
  for (auto shard = stream.shards.rbegin(); shard != stream.shards.rend(); ++shard) {
    ShardPosition& position = positions[shard->id];
    if (early.contains(shard->id)) {
      position = {PositionKind::kEnded};
      early.insert(shard->parent);
      continue;
    }
    const Result<ShardSeek> seek = SeekDespiteExpiry(shard->id, from_us, client, stream.arn, retries);
    if (!seek) return Fail(seek.error());
    if (!seek->last_early.empty()) {
      position =
          seek->has_ended ? ShardPosition{PositionKind::kEnded} : ShardPosition{PositionKind::kAfter, seek->last_early};
      early.insert(shard->parent);
      continue;
    }
    const Result<bool> is_whole = HasWholeHistory(*shard, client, stream, retries);
    if (!is_whole) return Fail(is_whole.error());
    const bool lacks_only_early = !seek->is_at_a_node && SystemTime() < from_us + kKeptOnAwsUs;
    if (!*is_whole && !lacks_only_early) return Fail(Errc::kConflict, "records after that time may have expired");
    position = BeginningOf(*shard);
    if (!seek->first_late.empty()) position = {PositionKind::kAt, seek->first_late};
    if (seek->has_ended) position = {PositionKind::kEnded};
  }
  return positions;
}

}  // namespace dynamo::ctl

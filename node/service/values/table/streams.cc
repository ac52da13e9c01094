#include "node/service/values/table/streams.h"

#include "node/core/table/stream_shards.h"
#include "node/env/async/task_group.h"
#include "node/service/values/table/leader_job.h"

namespace dynamo::table {
namespace {

template <class Arguments>
consistent::Call CallOnShard(Range range, const Arguments& arguments, peer::GroupCall::Mode mode) {
  consistent::Call call = CallOn({{range.bucket, KeyOfPrefix(PrefixOfKey(range.begin))}}, arguments, mode);
  range.bytes_max = kSmallPageBytes;
  call.range = std::move(range);
  return call;
}

// The first record is the shard's own, with the last trimmed key.
Async<Result<Records>> LookAtShard(TableCalls* calls, Range range, Look look, TimePoint deadline) {
  const bool backward = range.backward;
  consistent::Call call = Until(deadline, CallOnShard(std::move(range), look, peer::GroupCall::READ));
  Result<Records> found = (co_await calls->Run(std::move(call))).and_then(Decode<Records>);
  if (!found || found->records.empty()) co_return Fail(found ? MalformedRecord() : std::move(found.error()));
  // The leader may not have deleted all records below the floor yet.
  const Bytes floor = found->records.front().value;
  const auto is_gone = [&floor](const Record& record) { return record.key <= floor; };
  found->records.erase(std::remove_if(found->records.begin() + 1, found->records.end(), is_gone), found->records.end());
  if (found->through && *found->through <= floor) found->through = backward ? std::nullopt : std::optional(floor);
  co_return found;
}

// Readers of an open stream need no catalog. They learn of its end, or of a split, once the cache is refreshed.
Async<Result<StreamEntry>> EntryOf(Catalog* catalog, ShardCursor cursor, TimePoint deadline) {
  if (const TablePtr table = catalog->Cached(cursor.table)) {
    const std::optional<Stream>& stream = table->schema().stream;
    const bool is_open = stream && stream->label == cursor.label && stream->state != State::kDeleting;
    if (is_open && !stream->is_splitting() && cursor.shard < CountShards(*stream))
      co_return StreamEntry{{}, {}, *stream};
  }
  co_return co_await LoadStreamEntry(catalog, cursor.table + '/' + cursor.label, deadline);
}

// Most shards have nothing to trim, which a read shows without a synced write.
Async<Status> TrimShard(TableCalls* calls, Range records, Trim trim) {
  for (Range first = records;;) {
    first.keys_max = 1;
    const Result<Records> found = co_await LookAtShard(calls, first, {.with_values = false}, kNoDeadline);
    if (!found) co_return Fail(found.error());
    if (found->records.size() > 1) {
      if (!AreApart(found->records[1].written_us, trim.now, trim.age)) co_return Status{};
      records.BeginAt(found->records[1].key);
      break;
    }
    if (!found->through) co_return Status{};
    first.KeepAfter(*found->through);
  }
  co_return co_await calls->SweepRange(CallOnShard(std::move(records), trim, peer::GroupCall::CHANGE));
}

Async<Status> TrimStream(TableCalls* calls, StreamEntry entry) {
  LocalShard* const shard = calls->shard();
  const Trim trim{static_cast<WallMicros>(shard->config->stream_retention.count()), shard->CorrectedWallTime()};
  if (!AreApart(entry.stream.created_us, trim.now, trim.age)) co_return Status{};
  std::vector<Async<Status>> trims;
  for (uint32_t each = 0; each < CountShards(entry.stream); ++each)
    trims.push_back(TrimShard(calls, calls->layout().ShardRecords(entry.stream.id, each), trim));
  const std::vector<Status> results = co_await AwaitAll(shard->env.scope, std::move(trims));
  for (const Status& trimmed : results) {
    if (!trimmed) co_return trimmed;
  }
  if (entry.closed_us == 0 || !AreApart(entry.closed_us, trim.now, trim.age)) co_return Status{};
  consistent::Call end =
      CallOn({calls->layout().StreamEntryOf(entry.table + '/' + entry.stream.label)}, EndStream{.deletes = true});
  co_return (co_await calls->Run(std::move(end))).map([](const Bytes&) {});
}

Async<Status> TrimAllStreams(Catalog* catalog) {
  constexpr size_t kStreamsAtOnce = 4;
  Status all;
  for (std::string after; catalog->calls()->TermLed(kCatalogPartition);) {
    const auto entries = co_await ListStreamEntries(catalog, "", after, kStreamsAtOnce, kNoDeadline);
    if (!entries) co_return Fail(entries.error());
    if (entries->empty()) break;
    std::vector<Async<Status>> trims;
    for (const StreamEntry& entry : *entries) trims.push_back(TrimStream(catalog->calls(), entry));
    const std::vector<Status> results = co_await AwaitAll(catalog->calls()->shard()->env.scope, std::move(trims));
    for (const Status& trimmed : results) all = all ? trimmed : all;
    after = entries->back().table + '/' + entries->back().stream.label;
  }
  co_return all;
}

}  // namespace

Async<Result<std::vector<StreamEntry>>> ListStreamEntries(Catalog* catalog, std::string prefix, std::string after,
                                                          size_t limit, TimePoint deadline) {
  std::vector<StreamEntry> entries;
  const Status there = co_await catalog->CheckType();
  if (!there && there.error().code != Errc::kNotFound) co_return Fail(there.error());
  if (!there) co_return entries;
  const Layout layout = catalog->calls()->layout();
  const auto records = co_await catalog->ListRecords(layout.StreamEntryOf(prefix), layout.StreamEntryOf(after).key,
                                                     limit, Look(), deadline);
  if (!records) co_return Fail(records.error());
  for (const Record& record : *records) {
    Result<StreamEntry> entry = Decode<StreamEntry>(record.value);
    if (!entry) co_return Fail(std::move(entry.error()));
    entries.push_back(*std::move(entry));
  }
  co_return entries;
}

Async<Result<StreamEntry>> LoadStreamEntry(Catalog* catalog, std::string name, TimePoint deadline) {
  if (Status there = co_await catalog->CheckType(); !there) co_return Fail(std::move(there.error()));
  const Result<Records> found =
      co_await catalog->calls()->ReadRecord(catalog->calls()->layout().StreamEntryOf(name), deadline);
  if (!found) co_return Fail(found.error());
  if (found->records.front().value.empty()) co_return Fail(NoSuchTable());
  co_return Decode<StreamEntry>(found->records.front().value);
}

Async<Result<ShardBounds>> ReadShardBounds(TableCalls* calls, uint64_t stream_id, uint32_t shard, TimePoint deadline) {
  Range range = calls->layout().ShardRecords(stream_id, shard);
  range.backward = true;
  range.keys_max = 1;
  for (;;) {
    const Result<Records> found = co_await LookAtShard(calls, range, {.with_values = false}, deadline);
    if (!found) co_return Fail(found.error());
    const StreamPosition trimmed = PositionInShard(found->records.front().value);
    if (found->records.size() > 1) co_return ShardBounds{trimmed, PositionInShard(found->records[1].key)};
    if (!found->through) co_return ShardBounds{trimmed, trimmed};
    range.KeepAfter(*found->through);
  }
}

// Rules 11 and 26: the entry is read before the records.
Async<Result<ShardPage>> ReadShardPage(Catalog* catalog, ShardCursor cursor, uint32_t limit, TimePoint deadline) {
  const Result<StreamEntry> entry = co_await EntryOf(catalog, cursor, deadline);
  if (!entry) co_return Fail(entry.error());
  if (cursor.shard >= CountListedShards(*entry)) co_return Fail(NoSuchTable());
  ShardPage page{.stream = entry->stream, .next = cursor.from};
  Range range = catalog->calls()->layout().ShardRecords(entry->stream.id, cursor.shard, cursor.from);
  for (size_t bytes = 0; page.records.size() < limit && bytes + kSmallPageBytes < kPageSizeMax;) {
    range.keys_max = limit - static_cast<uint32_t>(page.records.size());
    const Result<Records> found = co_await LookAtShard(catalog->calls(), range, {}, deadline);
    if (!found) co_return Fail(found.error());
    if (*page.next != StreamPosition() && *page.next <= PositionInShard(found->records.front().value)) {
      page.trimmed = page.records.empty();
      break;
    }
    if (*page.next == StreamPosition()) {
      page.next = PositionInShard(found->records.front().value);
      ++page.next->count;
    }
    for (const Record& stored : std::span(found->records).subspan(1)) {
      Result<StreamRecord> record = Decode<StreamRecord>(stored.value);
      if (!record) co_return Fail(std::move(record.error()));
      record->written_us = stored.written_us;
      page.next = page.records.emplace_back(PositionInShard(stored.key), *std::move(record)).first;
      ++page.next->count;
      bytes += stored.value.size();
    }
    if (!found->through && IsShardClosed(*entry, cursor.shard)) page.next.reset();
    if (!found->through) break;
    range.KeepAfter(*found->through);
  }
  co_return page;
}

Async<> KeepTrimmingStreams(Catalog* catalog) {
  LocalShard* const shard = catalog->calls()->shard();
  const Duration every = std::min<Duration>(std::chrono::minutes(1), shard->config->stream_retention / 4);
  return KeepDeletingOld(shard, shard->config->stream_retention, every, "table_stream_trim_waits",
                         [catalog] { return TrimAllStreams(catalog); });
}

}  // namespace dynamo::table

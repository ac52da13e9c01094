#include "tools/dynamoctl/moves/table_move.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <sstream>

#include "common/base/steady_now.h"
#include "common/base/text.h"
#include "tools/dynamoctl/streams/replay_start.h"
#include "tools/dynamoctl/tables/position_tag.h"
#include "tools/dynamoctl/tables/table_definition.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;
using Phase = MoveState::Phase;

constexpr Duration kStoreMoveEvery = std::chrono::seconds(1), kWatchMoveEvery = std::chrono::seconds(5);
// A copy can take longer than the stream keeps its records.
constexpr Duration kProbeStreamEvery = std::chrono::minutes(10);

// As in Checkpoint. It names no host, which may be another one after a restart.
std::string SourceOfCheckpoint(Side side) { return side == Side::kStore ? "" : "the other server"; }

}  // namespace

TableMove::TableMove(TablePair pair, MoveContext* context)
    : pair_(std::move(pair)),
      context_(context),
      retries_(context->tables.retry),
      record_(pair_.StateTable(), context->tables.retry),
      problems_(context->report.LogOf(name())) {}

// ---- The start

Status TableMove::Check() {
  const TableAddress& source = pair_.at(context_->wish.source);
  const Result<json::value> like = DefinitionAt(source, &retries_);
  if (!like) return Fail(like.error());
  source_definition_ = *like;
  const Result<Checkpoint> stored = record_.Peek();
  if (!stored) return Fail(stored.error());
  const Result<MoveStep> step = NextStep(*stored);
  if (step != MoveStep::kBegin) return step.map([](MoveStep) {});
  if (Status usable = CheckExports(/*base_us=*/0); !usable) return usable;
  StreamClient stream(source);
  return ListEnabledStream(&stream, &retries_).map([](const StreamListing&) {});
}

Result<MoveStep> TableMove::NextStep(const Checkpoint& checkpoint) {
  const TableAddress& target = imports() ? pair_.store : pair_.remote;
  const Result<json::value> there = DefinitionAt(target, &retries_);
  if (!there && there.error().code != Errc::kNotFound) return Fail(there.error());
  if (!there && !imports())
    return Fail(Errc::kNotFound,
                fmt::format("{} has no table {}; create it first", target.server.text(), target.table));
  target_definition_ = there.value_or(nullptr);
  const std::string of_source = IdentityOfTable(source_definition_), of_target = there ? IdentityOfTable(*there) : "";
  if (of_source == of_target) return Fail(Errc::kInvalidArgument, "the URL names the store's own table");
  const Result<bool> is_empty = there ? IsEmptyTable({&target, &retries_}) : true;
  if (!is_empty) return Fail(is_empty.error());
  const bool may_delete_all = context_->wish.replaces && !*is_empty;
  const Result<bool> has_nothing = may_delete_all ? IsEmptyTable({&pair_.at(context_->wish.source), &retries_}) : false;
  if (!has_nothing) return Fail(has_nothing.error());
  found_ = {imports() ? of_source : of_target, imports() ? of_target : of_source,
            !StreamViewOf(source_definition_).empty(), !*is_empty, !*has_nothing};
  Result<MoveStep> step = NextStepOfMove(context_->wish, found_, checkpoint, record_.table());
  if (!step || !there || *step == MoveStep::kNothing) return step;
  return CheckFits(source_definition_, *there).map([&step] { return *step; });
}

void TableMove::Run() {
  Status done = Open();
  if (done) {
    const Result<Checkpoint> stored = record_.Acquire(
        [this] { context_->report.Note(name(), "waits ten seconds for the lease of another process"); });
    done = stored.and_then([this](const Checkpoint& checkpoint) { return RunWithLease(checkpoint); });
    if (stored) record_.Release();
  }
  if (!done) return Abort(done.error());
  PrintProgress();
}

Status TableMove::Open() {
  if (target_definition_.is_null()) {
    const Result<json::value> created = FindOrCreate(pair_.store, &retries_, MemberOf(source_definition_, "Table"));
    if (!created) return Fail(created.error());
  }
  LiveTable::Shared* const shared = &context_->tables;
  (imports() ? source_ : target_).emplace(pair_.remote, source_definition_, shared, &shared->remote_pace);
  (imports() ? target_ : source_).emplace(pair_.store, source_definition_, shared, &shared->store_pace);
  replay_.source = &*source_;
  replay_.target = &*target_;
  replay_.terms = {std::bind_front(&TableMove::MayWrite, this), std::bind_front(&TableMove::OnRefused, this)};
  replay_.on_failure = std::bind_front(&TableMove::Abort, this);
  reader_.emplace(StreamReader::Options{source_->address(), SourceOfCheckpoint(context_->wish.source), {}},
                  record_.checkpoints(), this, &problems_);
  return {};
}

Status TableMove::RunWithLease(const Checkpoint& stored) {
  std::jthread lease = KeepLease();
  const Result<MoveStep> step = NextStep(stored);
  if (!step) return Fail(step.error());
  if (*step == MoveStep::kBegin) {
    if (Status begun = Begin(); !begun) return begun;
  } else {
    MoveState state = **MoveStateIn(stored);
    if (*step == MoveStep::kTurnBack)
      state = {Side::kStore, found_.remote_identity, found_.store_identity, Phase::kFollowing};
    record_.Set(stored, std::move(state));
  }
  if (*step == MoveStep::kNothing) return {};
  if (*step == MoveStep::kResume)
    context_->report.Note(
        name(),
        fmt::format("goes on with the move that an earlier command began; to copy anew, delete the table {} first",
                    record_.table()));
  if (!imports() && !StreamViewOf(target_definition_).empty())
    context_->report.Note(name(), "has a stream at the other server, whose readers see each change that is exported");

  const std::jthread watching([this](const std::stop_token& end) { KeepWatching(end); });
  if (Status copied = MakeCopy(); !copied) return copied;
  if (Status added = imports() ? AddIndexes(source_definition_) : Status(); !added) return added;
  if (Status noted = record_.Store(); !noted) return noted;
  lease = {};  // The reader renews it.
  if (Status followed = Follow(); !followed) return followed;
  lease = KeepLease();
  return Finish();
}

Status TableMove::Begin() {
  // The source's expiries arrive as records. An item that expired here, too, would reach no trigger.
  if (const std::string ttl = TtlAttributeOf(target_definition_); imports() && !ttl.empty()) {
    TableClient client = target_->NewClient();
    if (Status off = SetTtl(&client, ttl, Expiry::kOff); !off) return off;
    context_->report.Note(name(), "has its TTL switched off until the move ends");
  }
  const Phase phase = context_->wish.base == MoveWish::Base::kExports ? Phase::kImportingExports : Phase::kCopying;
  record_.Set({}, {context_->wish.source, found_.remote_identity, found_.store_identity, phase, found_.target_has_items,
                   StreamViewOf(source_definition_), context_->wish.replaces});
  return record_.Store();
}

Result<Checkpoint> TableMove::CheckpointBeforeNow(Side side) {
  StreamClient client(pair_.at(side));
  const Result<StreamListing> stream = ListEnabledStream(&client, &retries_);
  if (!stream) return Fail(stream.error());
  return PositionsBeforeNow(&client, *stream, &retries_).map([&](ShardPositions positions) {
    return Checkpoint{SourceOfCheckpoint(side), stream->arn, std::move(positions)};
  });
}

// ---- The copy

Status TableMove::MakeCopy() {
  if (record_.state().phase == Phase::kFollowing) return {};
  context_->copies.acquire();
  const Status copied = MakeCopyInTurn();
  context_->copies.release();
  return copied;
}

Status TableMove::MakeCopyInTurn() {
  if (Status may = MayWrite(); !may && !IsTransient(may.error().code)) return may;
  PrintProgress();
  if (record_.state().phase == Phase::kImportingExports) {
    if (Status imported = ImportExports(); !imported) return imported;
  }
  if (record_.checkpoint().stream_arn.empty()) {
    const Result<Checkpoint> start = CheckpointBeforeNow(context_->wish.source);
    if (!start) return Fail(start.error());
    record_.Set(*start, record_.state());
    // A later process must not replay from a later position what this one has begun to copy.
    if (Status stored = record_.Store(); !stored) return stored;
  }
  if (record_.state().phase == Phase::kCopying) {
    const Phase next = record_.state().target_had_items ? Phase::kSweeping : Phase::kFollowing;
    if (Status copied = ScanFor(next, &*source_, std::bind_front(&TableMove::CopyItems, this)); !copied) return copied;
  }
  if (record_.state().phase != Phase::kSweeping) return {};
  const Status swept = ScanFor(Phase::kFollowing, &*target_, std::bind_front(&TableMove::DeleteSurplus, this));
  if (swept_ > 0)
    context_->report.Note(name(),
                          fmt::format("no longer has {} that the source lacks", CountText(swept_.load(), "item")));
  return swept;
}

Status TableMove::CheckExports(WallMicros base_us) const {
  for (const ExportManifest& manifest : context_->exports) {
    if (manifest.window && manifest.table_id == found_.remote_identity) continue;
    return Fail(Errc::kConflict,
                ExportText(manifest) + " is no export of a point in time of the table that --follow-from names");
  }
  if (context_->exports.empty() || !context_->exports.front().incremental || base_us != 0) return {};
  return Fail(Errc::kConflict, "the exports must begin with a full export");
}

Status TableMove::ImportExports() {
  MoveState state = record_.state();
  if (Status usable = CheckExports(state.base_us); !usable) return usable;
  if (const ExportManifest& first = context_->exports.front(); !first.incremental) {
    // What another full export has brought may since have been deleted.
    if (state.base_us != 0 && state.base_us != first.window->to) state.target_had_items = true;
    state.base_us = first.window->to;
    record_.Set({}, state);
    if (Status stored = record_.Store(); !stored) return stored;
  }
  Status imported = context_->import_exports(name(), state.target_had_items ? Existing::kReplace : Existing::kKeep);
  if (!imported) return imported;
  std::ostringstream warning;
  const auto noted = PositionTag(target_->NewClient(), MemberOf(target_definition_, "Table"), &warning).Read();
  if (!noted) return Fail(noted.error());
  const auto* const position = std::get_if<ImportPosition>(&*noted);
  if (position == nullptr || !position->has_base)
    return Fail(Errc::kConflict, "the table has no note that a full export was imported. " + warning.str());
  StreamClient client(pair_.remote);
  const Result<StreamListing> stream = ListEnabledStream(&client, &retries_);
  if (!stream) return Fail(stream.error());
  const WallMicros created_us = TimeIn(MemberOf(source_definition_, "Table"), "CreationDateTime");
  const Result<ShardPositions> positions = PositionsBefore(position->time, created_us, &client, *stream, &retries_);
  if (!positions && positions.error().code == Errc::kConflict) {
    return Fail(Errc::kConflict,
                fmt::format("the exports end at {}, but {}; add an incremental export from that time to "
                            "one that the stream covers, and repeat the command",
                            ExportTimeText(position->time), positions.error().message));
  }
  if (!positions) return Fail(positions.error());
  state.phase = state.target_had_items ? Phase::kSweeping : Phase::kFollowing;
  record_.Set({SourceOfCheckpoint(Side::kRemote), stream->arn, *positions}, std::move(state));
  return {};
}

Status TableMove::ScanFor(Phase next, LiveTable* table, const std::function<Status(json::array)>& take) {
  const auto scan = [&](size_t segment) -> Status {
    for (json::value after = record_.state().segments.at(segment); after != true;) {
      if (context_->stop.stop_requested()) return MayWrite();
      Result<ScannedPage> page = table->Scan(segment, after);
      if (!page) return Fail(std::move(page.error()));
      const size_t items = page->items.size();
      if (Status taken = take(std::move(page->items)); !taken) return taken;
      after = page->last_key.is_null() ? json::value(true) : std::move(page->last_key);
      record_.Change([&](MoveState* state) {
        state->segments.at(segment) = after;
        if (state->phase == Phase::kCopying) state->copied += items;
      });
    }
    return {};
  };
  Status scanned = ForEachSegment(
      [&](size_t segment) { return scan(segment).or_else([this](const Error& error) { Abort(error); }); });
  if (!scanned) return scanned;
  record_.Change([next](MoveState* state) {
    state->phase = next;
    state->segments = {};
  });
  return {};
}

Status TableMove::CopyItems(json::array items) {
  ItemChanges changes;
  changes.reserve(items.size());
  for (json::value& item : items) changes.push_back({std::move(item)});
  return target_->Write(std::move(changes), replay_.terms);
}

Status TableMove::DeleteSurplus(const json::array& items) {
  json::array keys;
  for (const json::value& item : items) keys.push_back(target_->key().Of(item));
  const auto digests = source_->ReadDigests(keys);
  if (!digests) return Fail(digests.error());
  ItemChanges deletions;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (!(*digests)[i]) deletions.push_back({std::move(keys[i]), /*deletes=*/true});
  }
  const size_t count = deletions.size();
  return target_->Write(std::move(deletions), replay_.terms).map([&] { swept_ += count; });
}

// After the copy, since an index refuses the items that are older than it and do not fit its key.
Status TableMove::AddIndexes(const json::value& like) {
  const Result<json::value> there = DefinitionAt(pair_.store, &retries_);
  if (!there) return Fail(there.error());
  TableClient client = target_->NewClient();
  const Status added = AddGlobalIndexes(&client, like, *there, [](const std::string&) {});
  builds_indexes_ = true;
  return added;
}

// ---- The replay

Status TableMove::Follow() {
  if (imports()) {
    for (const std::string& lack : WhatIsNotCopied(source_definition_, target_definition_))
      context_->report.Note(name(), lack);
  }
  Checkpoint checkpoint = record_.checkpoint();
  const Status read = reader_->ReadToEnd(&checkpoint, context_->stop.get_token());
  record_.Set(std::move(checkpoint), record_.state());
  return read;
}

std::unique_ptr<ShardSink> TableMove::NewSink(const StreamListing& /*stream*/, std::stop_token stop) {
  return std::make_unique<ReplaySink>(&replay_, std::move(stop));
}

Status TableMove::OnGap(const std::string& cause) {
  return Fail(Errc::kConflict, fmt::format("{}, {}", cause, CureOfGap(context_->wish.source)));
}

Status TableMove::NoteGap(const std::string& cause) {
  Checkpoint checkpoint = record_.checkpoint();
  checkpoint.gap_us = SystemTime();
  record_.Set(std::move(checkpoint), record_.state());
  return OnGap(cause);
}

// ---- The end

Status TableMove::Finish() {
  // A stream also ends with its table.
  const Result<json::value> like = DefinitionAt(source_->address(), &retries_);
  if (!like)
    return Fail(like.error().code, "the stream has ended, but the source cannot be read: " + like.error().message);
  if (IdentityOfTable(*like) != IdentityOfTable(source_definition_)) return NoteGap("the source was created anew");
  StreamClient streams(source_->address());
  const auto later = retries_.Run([&] { return streams.StreamAfter(record_.checkpoint().stream_arn); });
  if (!later) return Fail(later.error());
  if (!later->empty()) return NoteGap("the source's stream was disabled and enabled again");
  if (Status same = CheckSameTable(target_->address(), &retries_, target_definition_); !same) return same;
  if (Status mended = MendRefused(); !mended) return mended;
  if (Status ready = imports() ? HandOver(*like) : Status(); !ready) return ready;
  record_.Change([](MoveState* state) { state->phase = Phase::kEnded; });
  return record_.Store();
}

Status TableMove::MendRefused() {
  const Result<json::array> refused = record_.ReadRefused();
  if (!refused) return Fail(refused.error());
  const WriteTerms terms{replay_.terms.may_write, [](const json::value&, const std::string&) { return Status(); }};
  const Result<json::array> left = MendKeys(*refused, &*source_, &*target_, terms);
  if (!left) return Fail(left.error());
  if (left->empty()) return {};
  for (const json::value& key : *left)
    context_->report.Note(name(), fmt::format("still refuses the item {:.4096}", json::serialize(key)));
  return Fail(Errc::kCorrupt, fmt::format("the table lacks the last change of {}; correct each in the source, and "
                                          "repeat the command",
                                          CountText(left->size(), "item")));
}

// Makes the store's table ready for the application, and notes where the way back begins.
Status TableMove::HandOver(const json::value& like) {
  if (Status added = AddIndexes(like); !added) return added;
  Result<json::value> there = DefinitionAt(pair_.store, &retries_);
  while (there && !UnfinishedIndexesOf(*there).empty()) {
    if (!SleepUnlessStopped(std::chrono::milliseconds(200), context_->stop.get_token())) return MayWrite();
    there = DefinitionAt(pair_.store, &retries_);
  }
  if (!there) return Fail(there.error());
  TableClient client = target_->NewClient();
  if (StreamViewOf(*there).empty()) {
    json::object stream{{"StreamEnabled", true}, {"StreamViewType", record_.state().stream_view}};
    const auto enabled = client.Call("UpdateTable", ObjectWith("StreamSpecification", std::move(stream)));
    // The answer to an earlier attempt may have been lost.
    if (!enabled && client.Call("DescribeTable").map(StreamViewOf).value_or("").empty()) return Fail(enabled.error());
  }
  const Result<Checkpoint> way_back = CheckpointBeforeNow(Side::kStore);
  if (!way_back) return Fail(way_back.error());
  if (const std::string ttl = TtlAttributeOf(like); !ttl.empty() && ttl != TtlAttributeOf(*there)) {
    if (Status on = BeginTtl(pair_.store, &retries_, ttl); !on) return on;
  }
  MoveState ended = record_.state();
  ended.phase = Phase::kEnded;
  record_.Set(*way_back, std::move(ended));
  return {};
}

// ---- Beside the phases

std::jthread TableMove::KeepLease() {
  return std::jthread([this](const std::stop_token& end) {
    while (SleepUnlessStopped(kStoreMoveEvery, end)) {
      if (const Status stored = record_.Store(); !stored) return Abort(stored.error());
    }
  });
}

void TableMove::KeepWatching(const std::stop_token& end) {
  for (TimePoint probe_at = SteadyNow() + kWatchMoveEvery; SleepUnlessStopped(kWatchMoveEvery, end);) {
    PrintProgress();
    if (const std::string problem = problems_.Lasting(context_->tables.retry); !problem.empty())
      return Abort({Errc::kUnavailable, problem});
    if (record_.state().phase != Phase::kCopying || SteadyNow() < probe_at) continue;
    probe_at = SteadyNow() + kProbeStreamEvery;
    if (const Status kept = CheckStreamHasPositions(); !kept) return Abort(kept.error());
  }
}

// Other failures are left to the replay.
Status TableMove::CheckStreamHasPositions() {
  StreamClient client(source_->address());
  Checkpoint checkpoint = record_.checkpoint();
  for (auto& [shard, position] : checkpoint.positions) {
    if (position.kind == ShardPosition::Kind::kEnded) continue;
    const Result<std::string> opened = client.Open(checkpoint.stream_arn, shard, &position);
    if (opened || !IsTrimmed(opened.error())) continue;
    context_->report.Note(name(), "needs a higher --rate, or a start from exports with --follow-from");
    return NoteGap("records have expired during the copy");
  }
  return {};
}

void TableMove::PrintProgress() {
  const MoveState state = record_.state();
  boost::system::error_code counts_as_zero;
  const auto estimate =
      MemberOf(MemberOf(source_definition_, "Table"), "ItemCount").to_number<uint64_t>(counts_as_zero);
  MoveProgress progress{state.phase, state.copied, estimate, replay_.replayed, reader_->lag()};
  if (state.phase == Phase::kFollowing) {
    // The lag is unknown before the shards are read.
    if (!reader_->WhyIdle().empty()) return;
    if (builds_indexes_) {
      const Result<json::value> there = target_->NewClient().Call("DescribeTable");
      progress.unfinished_indexes = UnfinishedIndexesOf(there.value_or(nullptr));
      builds_indexes_ = !there || !progress.unfinished_indexes.empty();
    }
  }
  context_->report.Print(name(), progress);
}

Status TableMove::MayWrite() const {
  if (context_->stop.stop_requested()) return Fail(Errc::kConflict, "it was stopped");
  return record_.CheckIsHeld();
}

// A later record may bring an item that fits. The end of the move finds that out.
Status TableMove::OnRefused(const json::value& key, const std::string& why) {
  context_->report.Note(name(), fmt::format("refuses the item {:.4096}: {}", json::serialize(key), why));
  return record_.AddRefused(key);
}

void TableMove::Abort(Error error) {
  const std::lock_guard lock(mutex_);
  if (context_->stop.request_stop()) failure_ = std::move(error);
}

std::optional<Error> TableMove::failure() const {
  const std::lock_guard lock(mutex_);
  return failure_;
}

}  // namespace dynamo::ctl

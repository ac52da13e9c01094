#include "tools/dynamoctl/streams/stream_reader.h"

#include <fmt/format.h>

#include <future>

#include "common/base/steady_now.h"
#include "common/base/text.h"

namespace dynamo::ctl {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// AWS allows ten listings a second, and a few reads of each shard, for all readers together.
constexpr PollPauses kPausesAtANode{milliseconds(20), milliseconds(250)},
    kPausesElsewhere{milliseconds(250), seconds(1)};
constexpr Duration kListEvery = seconds(10), kListAgainAfter = seconds(1), kListAtEndEvery = milliseconds(200);
constexpr Duration kTurnOfReader = milliseconds(100), kCheckpointEvery = seconds(1);

}  // namespace

Error NoStartingPosition() {
  return {Errc::kInvalidArgument,
          "the first start needs --starting-position: LATEST for the changes from now on, or TRIM_HORIZON for all that "
          "the stream has"};
}

StreamReader::StreamReader(Options options, Checkpoints* checkpoints, StreamConsumer* consumer, Problems* problems)
    : options_(std::move(options)),
      checkpoints_(checkpoints),
      consumer_(consumer),
      common_{options_.table, options_.source.empty() ? kPausesAtANode : kPausesElsewhere, problems},
      client_(options_.table),
      listing_problem_(problems, "stream_listing_fails"),
      checkpoint_problem_(problems, "checkpoint_fails") {}

std::string StreamReader::WhyIdle() const {
  const std::lock_guard lock(mutex_);
  return why_idle_;
}

void StreamReader::SetIdle(std::string why) {
  const std::lock_guard lock(mutex_);
  if (why == why_idle_) return;
  if (why.empty()) {
    common_.problems->log().Info("stream_reading stream={}", checkpoint_.stream_arn);
  } else {
    common_.problems->log().Info("stream_waits cause={}", Quoted(why));
  }
  why_idle_ = std::move(why);
}

Duration StreamReader::lag() const {
  const WallMicros now = SystemTime();
  const std::lock_guard lock(mutex_);
  WallMicros oldest = std::min(now, ended_behind_us_.value_or(now));
  for (const auto& [shard, reader] : readers_) oldest = std::min(oldest, reader->behind_since());
  return Duration(now - oldest);
}

// ---- The lease

Status StreamReader::Run(const std::stop_token& stop) {
  bool has_asked = false;
  for (Duration pause{0}; SleepUnlessStopped(pause, stop); pause = seconds(1)) {
    const Result<std::optional<Checkpoint>> acquired = checkpoints_->TryToAcquire();
    if (!acquired && !has_asked && !IsTransient(acquired.error().code)) return Fail(acquired.error());
    if (!acquired) {
      checkpoint_problem_.Set(acquired.error().message);
      continue;
    }
    has_asked = true;
    checkpoint_problem_.Clear();
    if (!*acquired) {
      SetIdle("another process has the lease; this one takes it over ten seconds after that one has ended");
      continue;
    }
    checkpoint_ = stored_ = **acquired;
    stored_at_ = SteadyNow();
    gap_us_ = checkpoint_.gap_us;
    const Status read = ReadWhileHolding(stop);
    StopReaders();
    if (read && !stop.stop_requested()) continue;
    const Status released = checkpoints_->Release(checkpoint_);
    if (!released) common_.problems->log().Warn("checkpoint_fails error={}", Quoted(released.error().message));
    return read;
  }
  return {};
}

Status StreamReader::ReadToEnd(Checkpoint* checkpoint, const std::stop_token& stop) {
  goal_ = Goal::kEndOfStream;
  // The end of an idle shard must not be noticed late. Lambda polls as often.
  common_.pauses.idle = kPausesAtANode.idle;
  checkpoint_ = stored_ = *checkpoint;
  stored_at_ = SteadyNow();
  Status read = ReadWhileHolding(stop);
  StopReaders();
  *checkpoint = checkpoint_;
  if (!read || goal_ == Goal::kReached) return read;
  return Fail(Errc::kConflict, stop.stop_requested() ? "it was stopped" : "another process has taken the lease");
}

Status StreamReader::ReadWhileHolding(const std::stop_token& stop) {
  if (!checkpoint_.stream_arn.empty() && checkpoint_.source != options_.source) {
    return Fail(Errc::kConflict, fmt::format("the checkpoint is that of the table at {}; choose another name",
                                             checkpoint_.source.empty() ? "the store" : checkpoint_.source));
  }
  list_at_ = {};
  for (Duration pause{0}; goal_ != Goal::kReached && SleepUnlessStopped(pause, stop) && StoreIfDue();) {
    pause = kTurnOfReader;
    if (!checkpoint_.stream_arn.empty()) {
      if (Status followed = Follow(); !followed) return followed;
    } else if (Status begun = Begin(); !begun) {
      if (!IsTransient(begun.error().code)) return begun;
      listing_problem_.Set(begun.error().message);
      pause = kListAgainAfter;
    }
  }
  return {};
}

bool StreamReader::StoreIfDue() {
  CollectPositions();
  const bool is_other_stream = checkpoint_.stream_arn != stored_.stream_arn;
  const Duration every = checkpoint_ == stored_ ? Checkpoints::kRenewEvery : kCheckpointEvery;
  if (SteadyNow() < stored_at_ + (is_other_stream ? kTurnOfReader : every)) return true;
  stored_at_ = SteadyNow();
  const Status stored = checkpoints_->Store(checkpoint_);
  if (stored) {
    stored_ = checkpoint_;
    checkpoint_problem_.Clear();
  } else {
    checkpoint_problem_.Set(stored.error().message);
  }
  return stored || stored.error().code != Errc::kConflict;
}

// ---- Streams

Status StreamReader::Begin() {
  if (!options_.start) return Fail(NoStartingPosition());
  const Result<StreamListing> listing =
      client_.EnabledStream().and_then([this](const std::string& arn) { return client_.List(arn); });
  if (!listing) return Fail(listing.error());
  ShardPositions positions = FirstPositions(listing->shards, *options_.start);
  // "Latest" must not mean a later record after a restart.
  for (auto& [shard, position] : positions) {
    if (position.kind != ShardPosition::Kind::kLatest) continue;
    if (const auto opened = client_.Open(listing->arn, shard, &position); !opened) return Fail(opened.error());
  }
  checkpoint_ = {options_.source, listing->arn, std::move(positions)};
  return {};
}

Status StreamReader::Follow() {
  // No record is passed on before a restart would begin at the same place.
  if (checkpoint_.stream_arn != stored_.stream_arn) return {};
  if (Status taken = TakeEndedReaders(); !taken) return taken;
  if (SteadyNow() < list_at_) return {};
  // At a cut-over, the application waits for the end.
  const bool awaits_end = goal_ == Goal::kEndOfStream && HaveAllEnded(checkpoint_.positions);
  list_at_ = SteadyNow() + (awaits_end ? kListAtEndEvery : kListAgainAfter);
  const Result<StreamListing> listing = client_.List(checkpoint_.stream_arn);
  if (listing) return TakeListing(*listing);
  if (ExceptionOf(listing.error()) == "ResourceNotFoundException")
    return goal_ == Goal::kAllStreams ? TakeNextStream() : NoteGap("the stream " + checkpoint_.stream_arn + " is gone");
  listing_problem_.Set(listing.error().message);
  return {};
}

Status StreamReader::TakeListing(const StreamListing& listing) {
  for (const std::string& shard : std::exchange(not_found_, {})) {
    if (std::ranges::count(listing.shards, shard, &ListedShard::id) > 0) continue;
    if (Status goes_on = NoteGap(shard + " has expired before it was read"); !goes_on) return goes_on;
    checkpoint_.positions[shard] = {ShardPosition::Kind::kEnded};
  }
  for (const std::string& shard : FollowListing(listing.shards, &checkpoint_.positions)) {
    if (Status goes_on = NoteGap(shard + " has expired before it was read"); !goes_on) return goes_on;
  }
  if (listing.is_disabled() && HaveAllEnded(checkpoint_.positions)) {
    if (goal_ == Goal::kAllStreams) return TakeNextStream();
    goal_ = Goal::kReached;
    return {};
  }
  listing_problem_.Clear();
  std::set<std::string> parents;
  for (const ListedShard& shard : listing.shards) parents.insert(shard.parent);
  // AWS lists the children of a shard a moment after its end.
  const auto lacks_children = [&](const ListedShard& shard) {
    const bool has_ended = checkpoint_.positions.at(shard.id).kind == ShardPosition::Kind::kEnded;
    return has_ended && !parents.contains(shard.id) && !listing.is_disabled();
  };
  if (std::ranges::none_of(listing.shards, lacks_children)) list_at_ = SteadyNow() + kListEvery;
  StartReaders(listing);
  SetIdle("");
  return {};
}

Status StreamReader::TakeNextStream() {
  // The readers end by themselves, once their sinks have finished what was read.
  if (!readers_.empty()) return {};
  not_found_.clear();
  ForgetEndedShards();
  if (!HaveAllEnded(checkpoint_.positions)) {
    if (Status goes_on = NoteGap("the stream " + checkpoint_.stream_arn + " is gone"); !goes_on) return goes_on;
    checkpoint_.positions.clear();
  }
  const Result<std::string> next = client_.StreamAfter(checkpoint_.stream_arn);
  if (!next) {
    listing_problem_.Set(next.error().message);
    return {};
  }
  listing_problem_.Clear();
  if (next->empty()) {
    SetIdle(fmt::format("the stream of table {} is disabled, or the table is deleted", options_.table.table));
    return {};
  }
  Status goes_on = NoteGap("the table has a new stream, and the changes between the two streams have no records");
  if (!goes_on) return goes_on;
  checkpoint_.stream_arn = *next;
  checkpoint_.positions.clear();
  list_at_ = {};
  return {};
}

Status StreamReader::NoteGap(const std::string& cause) {
  gap_us_ = checkpoint_.gap_us = SystemTime();
  return consumer_->OnGap(cause);
}

// ---- Shards

void StreamReader::StartReaders(const StreamListing& listing) {
  const auto make_sink = [&](std::stop_token stop) { return consumer_->NewSink(listing, std::move(stop)); };
  for (const std::string& shard : ReadableShards(listing.shards, checkpoint_.positions)) {
    if (readers_.contains(shard)) continue;
    auto reader = std::make_unique<ShardReader>(&common_, listing.arn, shard, checkpoint_.positions.at(shard),
                                                ended_behind_us_.value_or(SystemTime()), make_sink);
    const std::lock_guard lock(mutex_);
    readers_[shard] = std::move(reader);
  }
  ForgetEndedShards();
}

void StreamReader::ForgetEndedShards() {
  const std::lock_guard lock(mutex_);
  ended_behind_us_.reset();
}

void StreamReader::CollectPositions() {
  for (const auto& [shard, reader] : readers_) checkpoint_.positions[shard] = reader->position();
}

Status StreamReader::TakeEndedReaders() {
  std::vector<std::string> ended;
  for (const auto& [shard, reader] : readers_) {
    if (reader->state() != ShardReader::State::kReading) ended.push_back(shard);
  }
  for (const std::string& shard : ended) {
    std::unique_lock lock(mutex_);
    const std::unique_ptr<ShardReader> reader = std::move(readers_.extract(shard).mapped());
    ended_behind_us_ = std::min(reader->behind_since(), ended_behind_us_.value_or(UINT64_MAX));
    lock.unlock();
    ShardPosition& position = checkpoint_.positions[shard];
    position = reader->position();
    // The next listing starts what follows.
    list_at_ = std::min(list_at_, SteadyNow() + kListAgainAfter);
    if (reader->state() == ShardReader::State::kEnded) {
      position = {ShardPosition::Kind::kEnded};
      list_at_ = {};
    } else if (reader->state() == ShardReader::State::kNotFound) {
      not_found_.insert(shard);
    } else if (reader->state() == ShardReader::State::kTrimmed) {
      if (Status goes_on = NoteGap("records of " + shard + " have expired before they were read"); !goes_on)
        return goes_on;
      position = {ShardPosition::Kind::kOldest};
    }
  }
  return {};
}

void StreamReader::StopReaders() {
  for (const auto& [shard, reader] : readers_) reader->RequestStop();
  const std::future<void> joined = std::async(std::launch::async, [this] {
    for (const auto& [shard, reader] : readers_) reader->Join();
  });
  // Another process would otherwise take the lease while a sink is still at work.
  while (joined.wait_for(kTurnOfReader) != std::future_status::ready) StoreIfDue();
  CollectPositions();
  not_found_.clear();
  const std::lock_guard lock(mutex_);
  readers_.clear();
  ended_behind_us_.reset();
}

}  // namespace dynamo::ctl

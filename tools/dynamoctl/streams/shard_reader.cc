#include "tools/dynamoctl/streams/shard_reader.h"

namespace dynamo::ctl {

ShardReader::ShardReader(Common* common, std::string arn, std::string shard, ShardPosition from,
                         WallMicros behind_since_us, const MakeSink& make_sink)
    : common_(common),
      arn_(std::move(arn)),
      shard_(std::move(shard)),
      client_(common->table),
      sink_(make_sink(stop_.get_token())),
      read_(from),
      idle_(common->pauses.after_records, common->pauses.idle),
      began_(std::move(from)),
      read_until_us_(behind_since_us),
      thread_([this] { state_ = Run(); }) {}

ShardReader::~ShardReader() {
  RequestStop();
  Join();
}

void ShardReader::Join() {
  if (thread_.joinable()) thread_.join();
  sink_->Join();
}

ShardPosition ShardReader::position() const {
  if (std::string finished = sink_->progress().finished; !finished.empty())
    return {ShardPosition::Kind::kAfter, std::move(finished)};
  const std::lock_guard lock(mutex_);
  return began_;
}

WallMicros ShardReader::behind_since() const {
  const WallMicros oldest = sink_->progress().oldest_us;
  return oldest != 0 ? oldest : read_until_us_.load();
}

ShardReader::State ShardReader::Run() {
  const std::stop_token stop = stop_.get_token();
  const auto after_sink = [&](State state) {
    sink_->AwaitFinished();
    return stop.stop_requested() ? State::kStopped : state;
  };
  Problems::Slot problem(common_->problems, "stream_read_fails");
  Backoff failures(std::chrono::milliseconds(100), std::chrono::seconds(3));
  for (Duration pause{0}; SleepUnlessStopped(pause, stop);) {
    sink_->AwaitRoom();
    if (stop.stop_requested()) break;
    const Result<std::optional<Duration>> polled = Poll();
    if (polled) {
      problem.Clear();
      failures.Reset();
      if (!*polled) return after_sink(State::kEnded);
      pause = **polled;
    } else if (IsTrimmed(polled.error())) {
      return after_sink(State::kTrimmed);
    } else if (ExceptionOf(polled.error()) == "ResourceNotFoundException") {
      return after_sink(State::kNotFound);
    } else if (ExceptionOf(polled.error()) == "ExpiredIteratorException") {
      iterator_.clear();
      pause = failures.Next();
    } else {
      problem.Set(polled.error().message);
      pause = failures.Next();
    }
  }
  return State::kStopped;
}

Status ShardReader::Open() {
  const ShardPosition asked = read_;
  Result<std::string> iterator = client_.Open(arn_, shard_, &read_);
  if (!iterator) return Fail(std::move(iterator.error()));
  iterator_ = *std::move(iterator);
  const std::lock_guard lock(mutex_);
  if (began_ == asked) began_ = read_;
  return {};
}

Result<std::optional<Duration>> ShardReader::Poll() {
  constexpr size_t kRecordsPerLargePage = 100;
  constexpr int kEmptyPagesPerIdleShard = 3;
  if (Status open = iterator_.empty() ? Open() : Status(); !open) return Fail(std::move(open.error()));
  std::unique_lock if_long(common_->long_answers, std::defer_lock);
  const WallMicros asked_us = SystemTime();
  Result<RecordsPage> page = client_.Read(iterator_, &if_long);
  if (!page) return Fail(std::move(page.error()));
  iterator_ = std::move(page->next_iterator);
  const size_t records = page->records.size();
  const bool is_large = records >= kRecordsPerLargePage || if_long.owns_lock();
  // On AWS, an empty page may come before further records.
  empty_pages_ = records == 0 ? std::min(empty_pages_ + 1, kEmptyPagesPerIdleShard) : 0;
  if (empty_pages_ == kEmptyPagesPerIdleShard) read_until_us_ = asked_us;
  if (records > 0) {
    read_until_us_ = CreationOfRecord(page->records.back());
    read_ = {ShardPosition::Kind::kAfter, SequenceOfRecord(page->records.back())};
    sink_->Add(std::move(page->records));
    idle_.Reset();
  }
  if (iterator_.empty()) return std::nullopt;
  return is_large ? Duration(0) : idle_.Next();
}

}  // namespace dynamo::ctl

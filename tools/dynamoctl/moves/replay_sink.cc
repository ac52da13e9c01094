#include "tools/dynamoctl/moves/replay_sink.h"

#include <set>

namespace dynamo::ctl {

namespace json = boost::json;

ReplaySink::ReplaySink(Context* context, std::stop_token stop)
    : context_(context), stop_(std::move(stop)), terms_(context->terms) {
  terms_.may_write = [this]() -> Status {
    if (stop_.stop_requested()) return Fail(Errc::kConflict, "it was stopped");
    return context_->terms.may_write();
  };
}

void ReplaySink::Add(json::array records) {
  const size_t count = records.size();
  std::string last = SequenceOfRecord(records.back());
  std::unique_lock lock(mutex_);
  progress_.oldest_us = CreationOfRecord(records.front());
  lock.unlock();
  if (const Status replayed = Replay(std::move(records)); !replayed) {
    has_failed_ = true;
    if (!stop_.stop_requested()) context_->on_failure(replayed.error());
    return;
  }
  context_->replayed += count;
  lock.lock();
  progress_ = {std::move(last)};
}

// A batch may not name a key twice, and only the last record of a key counts.
Status ReplaySink::Replay(json::array records) {
  std::set<Hash128> seen;
  ItemChanges changes;
  json::array without_images;  // The stream has only keys, or old images.
  for (auto record = records.rbegin(); record != records.rend(); ++record) {
    json::object& change = record->at("dynamodb").get_object();
    if (!change["Keys"].is_object()) return Fail(Errc::kCorrupt, "a record of the stream has no key");
    if (!seen.insert(DigestOfItem(change["Keys"])).second) continue;
    if (StringIn(*record, "eventName") == "REMOVE") {
      changes.push_back({std::move(change["Keys"]), /*deletes=*/true});
    } else if (change["NewImage"].is_object()) {
      changes.push_back({std::move(change["NewImage"])});
    } else {
      without_images.push_back(std::move(change["Keys"]));
    }
  }
  if (Status written = context_->target->Write(std::move(changes), terms_); !written) return written;
  return CopyKeys(without_images, context_->source, context_->target, terms_);
}

void ReplaySink::AwaitRoom() {
  while (has_failed_ && !stop_.stop_requested()) SleepUnlessStopped(std::chrono::hours(1), stop_);
}

ShardSink::Progress ReplaySink::progress() const {
  const std::lock_guard lock(mutex_);
  return progress_;
}

}  // namespace dynamo::ctl

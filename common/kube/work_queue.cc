#include "common/kube/work_queue.h"

#include <algorithm>
#include <utility>

namespace dynamo::kube {

WorkQueue::WorkQueue(Clock* clock, Metrics* metrics, Options options) : clock_(clock), options_(std::move(options)) {
  if (metrics == nullptr) return;
  const Labels labels = {{"name", options_.name}};
  depth_ = &metrics->gauge("workqueue_depth", "Keys that are due and wait for a worker.", labels);
  adds_ = &metrics->counter("workqueue_adds_total", "Keys added to the queue.", labels);
  retries_ = &metrics->counter("workqueue_retries_total", "Keys added after a failure.", labels);
}

void WorkQueue::SetGroup(const std::string& key, const std::string& group) {
  const std::lock_guard lock(mutex_);
  groups_.erase(key);
  if (!group.empty()) groups_.emplace(key, group);
}

std::string_view WorkQueue::GroupOf(const std::string& key) const {
  const auto found = groups_.find(key);
  return found == groups_.end() ? std::string_view() : found->second;
}

void WorkQueue::Add(const std::string& key) { AddAfter(key, Duration(0)); }

void WorkQueue::AddAfter(const std::string& key, Duration delay) {
  const std::lock_guard lock(mutex_);
  if (adds_ != nullptr) adds_->Add();
  Schedule(key, clock_->Now() + delay);
}

void WorkQueue::AddRateLimited(const std::string& key) {
  const std::lock_guard lock(mutex_);
  const int failures = failures_[key]++;
  const Duration delay = options_.backoff_min * (int64_t{1} << std::min(failures, 30));
  if (retries_ != nullptr) retries_->Add();
  Schedule(key, clock_->Now() + std::min(delay, options_.backoff_max));
}

void WorkQueue::Schedule(const std::string& key, TimePoint at) {
  if (stopped_) return;
  const auto [entry, fresh] = due_.try_emplace(key, at);
  if (!fresh) entry->second = std::min(entry->second, at);
  Report();
  wake_.notify_all();
}

void WorkQueue::Forget(const std::string& key) {
  const std::lock_guard lock(mutex_);
  failures_.erase(key);
}

bool WorkQueue::MayBegin(const std::string& key) const {
  if (in_work_.contains(key)) return false;
  if (const std::string_view group = GroupOf(key); !group.empty() && options_.per_group_max != 0) {
    const auto in_group = [&](const std::string& other) { return GroupOf(other) == group; };
    if (std::ranges::count_if(in_work_, in_group) >= options_.per_group_max) return false;
  }
  const std::string_view namespace_ = std::string_view(key).substr(0, key.find('/') + 1);
  const auto is_neighbour = [namespace_](const std::string& other) { return other.starts_with(namespace_); };
  return options_.per_namespace_max == 0 || std::ranges::count_if(in_work_, is_neighbour) < options_.per_namespace_max;
}

std::optional<std::string> WorkQueue::Get() {
  std::unique_lock lock(mutex_);
  while (!stopped_) {
    TimePoint earliest = clock_->Now() + std::chrono::hours(1);
    auto first = due_.end();
    for (auto entry = due_.begin(); entry != due_.end(); ++entry) {
      if (entry->second >= earliest || !MayBegin(entry->first)) continue;
      first = entry;
      earliest = entry->second;
    }
    if (first != due_.end() && first->second <= clock_->Now()) {
      std::string key = first->first;
      due_.erase(first);
      in_work_.insert(key);
      Report();
      return key;
    }
    clock_->WaitUntil(lock, wake_, earliest);
  }
  return std::nullopt;
}

void WorkQueue::Done(const std::string& key) {
  const std::lock_guard lock(mutex_);
  in_work_.erase(key);
  Report();
  wake_.notify_all();
}

void WorkQueue::Stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  wake_.notify_all();
}

size_t WorkQueue::size() const {
  const std::lock_guard lock(mutex_);
  return due_.size();
}

void WorkQueue::Report() {
  if (depth_ == nullptr) return;
  const TimePoint now = clock_->Now();
  depth_->Set(std::ranges::count_if(due_, [now](const auto& entry) { return entry.second <= now; }));
}

}  // namespace dynamo::kube

// A queue of keys. Each key is at most once in the queue, and processed by at most one worker.
#pragma once

#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "common/base/metrics.h"
#include "common/kube/kube_clock.h"

namespace dynamo::kube {

// Thread-safe.
class WorkQueue {
 public:
  struct Options {
    std::string name = "work";
    Duration backoff_min = std::chrono::milliseconds(5), backoff_max = std::chrono::seconds(1000);
    // How many keys of one namespace are processed at a time, so that slow ones leave workers to others. 0: any number.
    int per_namespace_max = 0;
    int per_group_max = 0;  // Likewise, of one group.
  };

  // `metrics` may be null.
  WorkQueue(Clock* clock, Metrics* metrics, Options options);

  // Keys of one group are slow for the same reasons. Empty: the key is in none, as at first.
  void SetGroup(const std::string& key, const std::string& group);
  // Adds a key for immediate processing. A key that is being processed is queued again afterwards.
  void Add(const std::string& key);
  // Adds a key after `delay`, unless it is due earlier.
  void AddAfter(const std::string& key, Duration delay);
  // Adds a key after a failure, with a back-off of 5 ms * 2^n for n failures so far.
  void AddRateLimited(const std::string& key);
  void Forget(const std::string& key);  // Resets the back-off of a key after a success.

  // Blocks until a key is due; nullopt: the queue was stopped. The caller must call Done for the
  // key.
  std::optional<std::string> Get();
  void Done(const std::string& key);
  void Stop();

  size_t size() const;  // Includes keys that are not due yet.

 private:
  void Schedule(const std::string& key, TimePoint at);
  std::string_view GroupOf(const std::string& key) const;
  bool MayBegin(const std::string& key) const;
  void Report();

  Clock* const clock_;
  const Options options_;
  Gauge* depth_ = nullptr;
  Counter* adds_ = nullptr;
  Counter* retries_ = nullptr;
  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::map<std::string, TimePoint> due_;
  std::set<std::string> in_work_;
  std::map<std::string, std::string> groups_;
  std::map<std::string, int> failures_;
  bool stopped_ = false;
};

}  // namespace dynamo::kube

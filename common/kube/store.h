// A local copy of a collection of the API server, kept up to date by a Reflector.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/kube/watch_stream.h"

namespace dynamo::kube {

// Shared and immutable.
using ObjectRef = std::shared_ptr<const Object>;

// Thread-safe.
class Store {
 public:
  // `before` is null for a new object, `after` for a deleted one. Called after the change, by the
  // thread that changes the store.
  using OnChange = std::function<void(const std::string& key, const ObjectRef& before, const ObjectRef& after)>;

  explicit Store(OnChange on_change = nullptr) : on_change_(std::move(on_change)) {}

  // Replaces the whole collection with the result of a list. Objects that are missing in it were
  // deleted in the meantime.
  void Replace(std::vector<Object> items);
  void Take(WatchEvent event);

  // OnChange is not called between these two. Unmute reports every object as new.
  void Mute();
  void Unmute();

  // False until the first list. Until then an empty result of Get or List means nothing.
  bool synced() const;
  // Null: the object does not exist in this copy. Never delete anything based on it; read from the
  // API server instead.
  ObjectRef Get(const std::string& key) const;
  std::vector<ObjectRef> List() const;

 private:
  mutable std::mutex mutex_;
  bool synced_ = false;
  std::atomic<bool> muted_ = false;
  std::map<std::string, ObjectRef> objects_;
  const OnChange on_change_;
};

}  // namespace dynamo::kube

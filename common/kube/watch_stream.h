// A watch: receives changes of a collection from the API server.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <string>

#include "common/kube/rest_client.h"

namespace dynamo::kube {

struct WatchEvent {
  enum class Type { kAdded, kModified, kDeleted, kBookmark };
  Type type = Type::kBookmark;
  Object object;
};

class WatchStream {
 public:
  struct Options {
    // The server ends the watch after this time, which is not an error.
    Duration server_timeout = std::chrono::minutes(5);
    // The server sends a bookmark about once a minute. A longer silence means that the connection
    // is dead.
    Duration silence_max = std::chrono::seconds(90);
  };

  WatchStream(RestClient* client, Options options) : client_(client), options_(options) {}

  // Blocks until the watch ends. Success: the server ended it regularly. kGone: the resourceVersion
  // has expired, which the server may also report as an event with HTTP 200. kUnknown: any other
  // error, such as a truncated line; the watch can be resumed from the last version.
  Answer<void> Run(const Resource& resource, const std::string& namespace_, const ListOptions& list,
                   const std::string& resource_version, const std::function<void(WatchEvent)>& on_event);

  // Thread-safe. Ends the current Run and prevents later ones. Returns when Run has ended.
  void Stop();

 private:
  Answer<void> Read(http::Client& connection, const Resource& resource, const std::string& path,
                    const std::function<void(WatchEvent)>& on_event);

  RestClient* const client_;
  const Options options_;
  std::mutex mutex_;
  std::condition_variable ended_;
  http::Client* running_ = nullptr;
  bool stopped_ = false;
};

}  // namespace dynamo::kube

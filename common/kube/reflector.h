// Keeps a Store up to date with a collection of the API server, by list and watch.
#pragma once

#include <string>

#include "common/base/backoff.h"
#include "common/base/log.h"
#include "common/base/rng.h"
#include "common/kube/store.h"
#include "common/kube/watch_stream.h"

namespace dynamo::kube {

class Reflector {
 public:
  struct Options {
    Resource resource;
    std::string namespace_;  // Empty: all namespaces.
    ListOptions list;
    Duration watch_min = std::chrono::minutes(5), watch_max = std::chrono::minutes(10);
    Duration backoff_min = std::chrono::milliseconds(800), backoff_max = std::chrono::seconds(30);
    uint64_t seed = 1;  // For the jitter.
    // The API server may lack the definition of the resource. The collection is then empty, until it has it.
    bool may_be_missing = false;
    // The store gets only the name, namespace, resourceVersion and labels of each object.
    bool labels_only = false;
  };

  Reflector(RestClient* client, Store* store, Logger log, Options options);

  // Blocks until Stop.
  void Run();
  void Stop();

 private:
  bool List();
  // Watches from version_. True: the watch can be resumed; false: list again.
  bool Watch();
  void BackOff();

  RestClient* const client_;
  Store* const store_;
  const Logger log_;
  const Options options_;
  Rng rng_;
  StopFlag stop_;
  WatchStream stream_;
  std::string version_;
  Backoff backoff_;
};

}  // namespace dynamo::kube

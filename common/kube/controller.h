// A Controller calls its Reconciler for the keys of a work queue. A Manager runs all controllers.
#pragma once

#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/base/log.h"
#include "common/base/metrics.h"
#include "common/kube/informer.h"
#include "common/kube/leader_elector.h"
#include "common/kube/work_queue.h"

namespace dynamo::kube {

struct ReconcileResult {
  bool failed = false;                    // Retried after a back-off.
  std::optional<Duration> requeue_after;  // Reconciled again after this time, without an error.
};

class Reconciler {
 public:
  virtual ~Reconciler() = default;
  // Moves the object with this key one step towards its desired state. Never called concurrently
  // for the same key.
  virtual ReconcileResult Reconcile(const std::string& key) = 0;
};

class Controller {
 public:
  struct Options {
    std::string name;
    int workers = 1;
  };

  Controller(Reconciler* reconciler, WorkQueue* queue, Logger log, Metrics* metrics, Options options);
  ~Controller() { Stop(); }
  Controller(const Controller&) = delete;
  Controller& operator=(const Controller&) = delete;

  void Start();
  void Stop();  // Waits for running reconciliations.

 private:
  void Work();

  Reconciler* const reconciler_;
  WorkQueue* const queue_;
  const Logger log_;
  Metrics* const metrics_;
  const Options options_;
  std::vector<std::thread> workers_;
};

// Starts the informers, waits until they have synced, waits for leadership if there is an elector,
// and then starts the controllers.
class Manager {
 public:
  // `elector` may be null: no election. The manager owns none of its arguments.
  Manager(std::vector<Informer*> informers, std::vector<Controller*> controllers, LeaderElector* elector, Clock* clock,
          Logger log);

  enum class End { kStopped, kLeadershipLost };
  // Blocks. After a loss of leadership the caller must exit the process at once.
  End Run();
  void Stop();  // Thread-safe.

  bool synced() const;

 private:
  bool Work();

  const std::vector<Informer*> informers_;
  const std::vector<Controller*> controllers_;
  LeaderElector* const elector_;
  const Logger log_;
  StopFlag stop_;
  StopFlag idle_;  // Set when the manager has stopped and no reconciliation is running.
  std::jthread stopping_;
};

}  // namespace dynamo::kube

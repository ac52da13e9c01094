#include "common/kube/controller.h"

#include <algorithm>
#include <utility>

namespace dynamo::kube {
namespace {

constexpr Duration kSyncPoll = std::chrono::milliseconds(50);

}  // namespace

Controller::Controller(Reconciler* reconciler, WorkQueue* queue, Logger log, Metrics* metrics, Options options)
    : reconciler_(reconciler), queue_(queue), log_(std::move(log)), metrics_(metrics), options_(std::move(options)) {}

void Controller::Start() {
  for (int i = 0; i < options_.workers; ++i) workers_.emplace_back([this] { Work(); });
}

void Controller::Stop() {
  queue_->Stop();
  for (std::thread& worker : workers_) worker.join();
  workers_.clear();
}

void Controller::Work() {
  while (const auto key = queue_->Get()) {
    const ReconcileResult result = reconciler_->Reconcile(*key);
    const char* label = result.failed ? "error" : result.requeue_after ? "requeue_after" : "success";
    metrics_
        ->counter("controller_runtime_reconcile_total", "Reconciliations, by result.",
                  {{"controller", options_.name}, {"result", label}})
        .Add();
    if (result.failed) {
      queue_->AddRateLimited(*key);
    } else {
      queue_->Forget(*key);
      if (result.requeue_after) queue_->AddAfter(*key, *result.requeue_after);
    }
    queue_->Done(*key);
  }
}

Manager::Manager(std::vector<Informer*> informers, std::vector<Controller*> controllers, LeaderElector* elector,
                 Clock* clock, Logger log)
    : informers_(std::move(informers)),
      controllers_(std::move(controllers)),
      elector_(elector),
      log_(std::move(log)),
      stop_(clock),
      idle_(clock) {}

Manager::End Manager::Run() {
  for (Informer* informer : informers_) {
    // Nothing empties the queues of a standby, which would keep the key of every object that has ever existed.
    informer->store().Mute();
    informer->Start();
  }
  bool stopped = false;
  while (!synced() && !stopped) stopped = stop_.WaitFor(kSyncPoll);
  if (!stopped && elector_ != nullptr) stopped = !elector_->Acquire(stop_);
  // Running reconciliations must not continue besides the next leader, so the process must exit at
  // once.
  if (!stopped && !Work()) return End::kLeadershipLost;
  for (Informer* informer : informers_) informer->Stop();
  if (elector_ != nullptr) elector_->Release();
  return End::kStopped;
}

// Returns when stopped; false: leadership was lost.
bool Manager::Work() {
  log_.Info("manager_started controllers={}", controllers_.size());
  for (Informer* informer : informers_) informer->store().Unmute();
  for (Controller* controller : controllers_) controller->Start();
  if (elector_ == nullptr) {
    while (!stop_.WaitFor(std::chrono::hours(1))) {
    }
  } else if (!elector_->Hold(stop_)) {
    return false;
  }
  stopping_ = std::jthread([this] {
    for (Controller* controller : controllers_) controller->Stop();
    idle_.Set();
  });
  // The last reconciliations may take long. Leadership is kept until they have ended.
  if (elector_ != nullptr && !elector_->Hold(idle_)) return false;
  stopping_.join();
  return true;
}

void Manager::Stop() { stop_.Set(); }

bool Manager::synced() const {
  return std::ranges::all_of(informers_, [](Informer* informer) { return informer->store().synced(); });
}

}  // namespace dynamo::kube

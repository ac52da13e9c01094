#include "tests/sim/scenarios/checked_load.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

#include "node/core/values/key_text.h"
#include "tests/oracle/check.h"
#include "tests/oracle/sessions.h"
#include "tests/sim/cluster/convergence.h"
#include "tests/sim/cluster/ring_watch.h"

namespace dynamo::sim {
namespace {

std::string Describe(const oracle::Violation& found) { return found.property + " " + found.key + ": " + found.what; }

WorkloadPlan BusyClients(uint32_t n_val) {
  WorkloadPlan plan;
  plan.clients = 3;
  plan.keys = 100;
  plan.r = plan.w = n_val / 2 + 1;
  plan.think_max = std::chrono::milliseconds(100);
  return plan;
}

}  // namespace

CheckedLoad::CheckedLoad(TestCluster* cluster, uint32_t n_val)
    : cluster_(cluster),
      plan_(BusyClients(n_val)),
      workload_(cluster, plan_, nullptr),
      invariants_(cluster, &workload_, plan_,
                  [this](const oracle::Violation& found) { wrong_.push_back(Describe(found)); }) {}

void CheckedLoad::WriteAll() {
  cluster_->Await(workload_.WriteAll());
  cluster_->RunFor(std::chrono::seconds(2));
}

void CheckedLoad::Start() {
  clients_ = std::make_unique<Clients>(cluster_, std::nullopt);
  workload_.Start(clients_.get());
}

void CheckedLoad::Stop() {
  if (clients_ == nullptr) return;
  clients_->Stop();
  EXPECT_TRUE(cluster_->RunUntil([this] { return clients_->idle(); }));
}

std::vector<ObjectKey> CheckedLoad::SettledKeys() const {
  std::vector<ObjectKey> keys = workload_.keys();
  std::erase_if(keys, [this](const ObjectKey& key) {
    return std::ranges::any_of(workload_.history().WritesTo(ToString(key)), [](const oracle::WriteRecord* write) {
      return write->outcome == oracle::Outcome::kUnknown;
    });
  });
  return keys;
}

std::vector<std::string> CheckedLoad::End(bool current_reads) {
  Stop();
  if (const std::string moving = cluster_->AwaitRest(); !moving.empty()) wrong_.push_back(moving);
  if (cluster_->config().service.hint_bytes_max > 0) {
    for (const oracle::Violation& found : CompareReplicas(*cluster_, SettledKeys())) wrong_.push_back(Describe(found));
  }
  for (std::string& failure : cluster_->Await(workload_.ReadAll())) wrong_.push_back(std::move(failure));
  for (const oracle::Violation& found : oracle::Check(workload_.history())) wrong_.push_back(Describe(found));
  if (current_reads) {
    for (const oracle::Violation& found : oracle::CheckSessions(workload_.history())) wrong_.push_back(Describe(found));
  }
  return wrong_;
}

}  // namespace dynamo::sim

#include "operator/controller/run_operator.h"

#include <fmt/format.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <set>
#include <sstream>
#include <utility>

#include "common/base/check.h"
#include "common/base/small_file.h"
#include "common/kube/conditions.h"
#include "common/status/status_server.h"
#include "operator/cluster/spec/user_spec.h"
#include "operator/controller/backup/job_reconciler.h"
#include "operator/controller/backup/log_reconciler.h"
#include "operator/controller/backup/schedule_reconciler.h"
#include "operator/controller/bucket_type_reconciler.h"
#include "operator/controller/cluster_reconciler.h"
#include "operator/controller/table_reconciler.h"
#include "operator/controller/trigger_reconciler.h"
#include "operator/controller/user_reconciler.h"

namespace dynamo::op {
namespace {

constexpr char kLeaseName[] = "dynamo-operator";
constexpr Duration kBackoffMax = std::chrono::minutes(1);
// A node or a backup storage that does not answer holds up one of them. One cluster thus delays only its own resources,
// and it takes four clusters to delay all others. If the operator watches all namespaces, two clusters can delay their
// namespace, and three namespaces all others.
constexpr int kWorkersPerKind = 8, kWorkersForANamespace = 3, kWorkersForACluster = 2;
// Timeouts for requests to the Lease. They must end within the 5 s between the end of this
// leadership and the beginning of the next one.
constexpr http::Timeouts kLeaseTimeouts{.connect = std::chrono::milliseconds(1000),
                                        .silence = std::chrono::milliseconds(3500),
                                        .slow = std::chrono::milliseconds(3500)};

// Key of the cluster that a StatefulSet or pod belongs to; empty: none.
std::string ClusterKeyOf(const kube::Object& object) {
  const std::string instance = kube::LabelOf(object, "app.kubernetes.io/instance");
  return instance.empty() ? "" : kube::MakeKey(kube::NamespaceOf(object), instance);
}

std::string NamedClusterKeyOf(const kube::Object& resource) {
  return kube::MakeKey(kube::NamespaceOf(resource), kube::StringAt(resource, "spec.cluster"));
}

// Everything that reconciles one kind of resource besides clusters.
class Jobs {
 public:
  Jobs(const kube::Resource& resource, const std::string& namespace_, kube::RestClient* client, const Logger& log,
       Metrics* metrics, kube::Clock* clock, std::unique_ptr<kube::Reconciler> reconciler,
       std::string (*key_of)(const kube::Object&) = kube::KeyOf, kube::Store::OnChange on_change = {})
      : key_of_(key_of),
        reconciler_(std::move(reconciler)),
        queue_(std::make_unique<kube::WorkQueue>(
            clock, metrics,
            kube::WorkQueue::Options{resource.plural, std::chrono::milliseconds(5), kBackoffMax,
                                     namespace_.empty() ? kWorkersForANamespace : 0, kWorkersForACluster})),
        controller_(std::make_unique<kube::Controller>(reconciler_.get(), queue_.get(), log, metrics,
                                                       kube::Controller::Options{resource.plural, kWorkersPerKind})),
        informer_(std::make_unique<kube::Informer>(
            client, log,  // With crd.install=false the API server may have the definitions of an older version.
            kube::Reflector::Options{
                .resource = resource, .namespace_ = namespace_, .list = {}, .may_be_missing = true},
            [queue = queue_.get(), key_of, on_change = std::move(on_change)](
                const std::string& changed, const kube::ObjectRef& before, const kube::ObjectRef& after) {
              if (on_change) on_change(changed, before, after);
              if (!NeedsReconcile(before, after)) return;
              const std::string key = key_of(after ? *after : *before);
              queue->SetGroup(key, after ? NamedClusterKeyOf(*after) : "");
              queue->Add(key);
            })) {}

  void Wake(const std::string& key) const { queue_->Add(key); }
  // Wakes the resources that name this cluster.
  void WakeAllOf(const std::string& cluster) const {
    for (const kube::ObjectRef& object : informer_->store().List()) {
      if (NamedClusterKeyOf(*object) == cluster) Wake(key_of_(*object));
    }
  }

  kube::Informer* informer() const { return informer_.get(); }
  kube::Controller* controller() const { return controller_.get(); }

 private:
  std::string (*const key_of_)(const kube::Object&);
  std::unique_ptr<kube::Reconciler> reconciler_;
  std::unique_ptr<kube::WorkQueue> queue_;
  std::unique_ptr<kube::Controller> controller_;
  std::unique_ptr<kube::Informer> informer_;
};

}  // namespace

std::string RandomUuid() {
  std::array<unsigned char, 16> bytes{};
  DYNAMO_CHECK(RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1);
  std::string out;
  for (size_t i = 0; i < bytes.size(); ++i) {
    if (i == 4 || i == 6 || i == 8 || i == 10) out += '-';
    out += fmt::format("{:02x}", bytes[i]);
  }
  return out;
}

bool NeedsReconcile(const kube::ObjectRef& before, const kube::ObjectRef& after) {
  if (!before || !after || kube::UidOf(*before) != kube::UidOf(*after)) return true;
  const auto differs = [&](const char* field) {
    const kube::json::value *then = kube::Find(*before, field), *now = kube::Find(*after, field);
    return then == nullptr || now == nullptr ? then != now : *then != *now;
  };
  return differs("metadata.generation") || differs("metadata.annotations") || differs("metadata.deletionTimestamp");
}

std::string ScheduleConcernedBy(const kube::ObjectRef& before, const kube::ObjectRef& after) {
  if (!before || !after) return "";
  const Job then = ParseJob(*before), now = ParseJob(*after);
  const std::string schedule = kube::LabelOf(*after, kScheduleLabel);
  if (schedule.empty() || !now.HasEnded() || then.Reason() == now.Reason()) return "";
  return kube::MakeKey(kube::NamespaceOf(*after), schedule);
}

std::string ClusterDomainIn(const std::string& resolv_conf) {
  std::istringstream lines(resolv_conf);
  std::set<std::string> searched;
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string word;
    if (!(words >> word) || word != "search") continue;
    searched.clear();  // The last list counts.
    while (words >> word) searched.insert(word);
  }
  for (const std::string& domain : searched) {
    if (searched.contains("svc." + domain)) return domain;
  }
  return "cluster.local";
}

Result<kube::Manager::End> RunOperator(const RunOptions& options, const Logger& log,
                                       const std::function<void(std::function<void()> stop)>& on_started) {
  auto config = kube::FindKubeConfig(options.kubeconfig);
  if (!config) return Fail(config.error());
  kube::SystemClock clock;
  Metrics metrics;
  kube::RestClientOptions client_options;
  client_options.field_manager = "dynamo-operator";
  const std::string own_namespace =
      options.lease_namespace.empty() ? config->default_namespace : options.lease_namespace;
  auto client = kube::RestClient::Make(*config, &clock, &metrics, client_options);
  if (!client) return Fail(client.error());
  client_options.timeouts = kLeaseTimeouts;
  client_options.attempts_max = 1;
  auto lease_client = kube::RestClient::Make(*config, &clock, &metrics, client_options);
  if (!lease_client) return Fail(lease_client.error());

  kube::EventRecorder events(client->get(), log, "dynamo-operator");
  OperatorOptions cluster = options.cluster;
  if (cluster.operator_namespace.empty()) cluster.operator_namespace = own_namespace;
  cluster.cluster_domain = ClusterDomainIn(ReadSmallFile("/etc/resolv.conf").value_or(""));
  ClusterReconciler reconciler(client->get(), &events, log, &metrics, cluster, RandomUuid);
  // The clusters of one namespace leave half of the workers to the others, if there can be others. Two namespaces whose
  // pods answer slowly can thus delay all clusters.
  const int workers_for_a_namespace = options.watch_namespace.empty() ? std::max(1, options.workers / 2) : 0;
  kube::WorkQueue queue(&clock, &metrics,
                        {"dynamocluster", std::chrono::milliseconds(5), kBackoffMax, workers_for_a_namespace});
  kube::Controller controller(&reconciler, &queue, log, &metrics, {"dynamocluster", options.workers});
  LogReconciler log_reconciler(client->get(), &events, log, cluster.nodes);
  kube::WorkQueue log_queue(&clock, &metrics,
                            {"backuplog", std::chrono::milliseconds(5), kBackoffMax,
                             options.watch_namespace.empty() ? kWorkersForANamespace : 0});
  kube::Controller log_controller(&log_reconciler, &log_queue, log, &metrics, {"backuplog", kWorkersPerKind});

  const Jobs restores(DynamoRestores(), options.watch_namespace, client->get(), log, &metrics, &clock,
                      std::make_unique<JobReconciler>(client->get(), &events, log, &DynamoRestores(), cluster.nodes));
  const Jobs schedules(DynamoBackupSchedules(), options.watch_namespace, client->get(), log, &metrics, &clock,
                       std::make_unique<ScheduleReconciler>(client->get(), log, &metrics, cluster.nodes));
  const auto wake_schedule = [&](const std::string&, const kube::ObjectRef& before, const kube::ObjectRef& after) {
    if (const std::string key = ScheduleConcernedBy(before, after); !key.empty()) schedules.Wake(key);
  };
  const Jobs backups(DynamoBackups(), options.watch_namespace, client->get(), log, &metrics, &clock,
                     std::make_unique<JobReconciler>(client->get(), &events, log, &DynamoBackups(), cluster.nodes),
                     kube::KeyOf, wake_schedule);
  // Several resources may name one bucket type.
  const Jobs types(DynamoBucketTypes(), options.watch_namespace, client->get(), log, &metrics, &clock,
                   std::make_unique<BucketTypeReconciler>(client->get(), log, cluster.nodes), kube::KeyOf,
                   [&types](const std::string&, const kube::ObjectRef& before, const kube::ObjectRef& after) {
                     if (before && NeedsReconcile(before, after)) types.WakeAllOf(NamedClusterKeyOf(*before));
                   });
  const Jobs tables(DynamoTables(), options.watch_namespace, client->get(), log, &metrics, &clock,
                    std::make_unique<TableReconciler>(client->get(), log, cluster.nodes));
  const Jobs triggers(DynamoTriggers(), options.watch_namespace, client->get(), log, &metrics, &clock,
                      std::make_unique<TriggerReconciler>(client->get(), log, &metrics, cluster.default_image));
  const auto wake_cluster = [&](const std::string& key) {
    if (key.empty()) return;
    reconciler.Disturb(key);
    queue.Add(key);
  };
  auto user_reconciler = std::make_unique<UserReconciler>(client->get(), log, cluster.nodes, RandomUuid);
  user_reconciler->OnNewFirstLogin(wake_cluster);
  // All users of a cluster are written together.
  const Jobs users(DynamoUsers(), options.watch_namespace, client->get(), log, &metrics, &clock,
                   std::move(user_reconciler), NamedClusterKeyOf);

  // Informers only trigger reconciliations. Decisions read from the API server.
  const kube::ListOptions ours{"app.kubernetes.io/managed-by=dynamo-operator", ""};
  const kube::ListOptions pods{"app.kubernetes.io/name=dynamo,app.kubernetes.io/component=node", ""};
  const auto wake_owner = [&](const std::string&, const kube::ObjectRef& before, const kube::ObjectRef& after) {
    wake_cluster(ClusterKeyOf(after ? *after : *before));
  };
  const auto wake = [&](const std::string& key, const kube::ObjectRef& before, const kube::ObjectRef& after) {
    if (NeedsReconcile(before, after)) wake_cluster(key);
    // The Secrets of users follow that of the cluster, which is up to date when the cluster is Ready again.
    const auto ready = [](const kube::ObjectRef& object) {
      return object && kube::Conditions::FromStatus(*object).IsTrue("Ready");
    };
    // Whether a job can begin, and whether its result can be checked, depends on these.
    const auto seen_by_jobs = [](const kube::ObjectRef& object) {
      if (!object) return std::pair(false, std::string());
      return std::pair(kube::Conditions::FromStatus(*object).IsTrue("Available"),
                       kube::StringAt(*object, "status.clusterID"));
    };
    if (NeedsReconcile(before, after) || seen_by_jobs(before) != seen_by_jobs(after)) {
      restores.WakeAllOf(key);
      backups.WakeAllOf(key);
    } else if (ready(before) == ready(after)) {
      return;
    }
    log_queue.Add(key);
    users.Wake(key);
    types.WakeAllOf(key);
    schedules.WakeAllOf(key);
    tables.WakeAllOf(key);
    triggers.WakeAllOf(key);
  };
  kube::Informer clusters(client->get(), log, {DynamoClusters(), options.watch_namespace, {}}, wake);
  const auto owned = [&options](const kube::Resource& resource, const kube::ListOptions& list) {
    return kube::Reflector::Options{
        .resource = resource, .namespace_ = options.watch_namespace, .list = list, .labels_only = true};
  };
  kube::Informer sets(client->get(), log, owned(kube::StatefulSets(), ours), wake_owner);
  kube::Informer node_pods(client->get(), log, owned(kube::Pods(), pods), wake_owner);
  kube::Informer volumes(client->get(), log, owned(kube::PersistentVolumeClaims(), pods), wake_owner);
  // A changed selector would cut clients off, or open the admin port.
  kube::Informer services(client->get(), log, owned(kube::Services(), ours), wake_owner);
  kube::Informer policies(client->get(), log, owned(kube::NetworkPolicies(), ours), wake_owner);
  kube::Informer budgets(client->get(), log, owned(kube::PodDisruptionBudgets(), ours), wake_owner);

  const std::string identity = options.identity.empty() ? RandomUuid() : options.identity;
  kube::LeaderElector elector(lease_client->get(), log, &metrics, {own_namespace, kLeaseName, identity});
  std::vector<kube::Informer*> informers = {&clusters, &sets, &node_pods, &volumes, &services, &policies, &budgets};
  std::vector<kube::Controller*> controllers = {&controller, &log_controller};
  for (const Jobs* jobs : {&backups, &restores, &schedules, &tables, &triggers, &types, &users}) {
    informers.push_back(jobs->informer());
    controllers.push_back(jobs->controller());
  }
  kube::Manager manager(informers, controllers, options.leader_election ? &elector : nullptr, &clock, log);
  auto pages = StatusServer::Start(options.listen_address, options.port, &metrics,
                                   [&manager] { return manager.synced() ? "" : "waiting for the informers to sync"; });
  if (!pages) return Fail(pages.error());
  log.Info("operator_starting server={} namespace={} port={}", config->where(),
           options.watch_namespace.empty() ? "(all)" : options.watch_namespace, (*pages)->port());
  on_started([&manager] { manager.Stop(); });
  const kube::Manager::End end = manager.Run();
  // Another replica may be the leader already, so this process must end at once.
  if (end == kube::Manager::End::kLeadershipLost) std::_Exit(1);
  return end;
}

}  // namespace dynamo::op

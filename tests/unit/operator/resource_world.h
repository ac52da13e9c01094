// The surroundings of backups, restores, schedules, users, bucket types, tables and triggers: an API server that can
// fail, and the cluster shop/demo, whose two nodes run jobs on one folder of backups.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/admin/types.h"
#include "common/base/metrics.h"
#include "common/kube/event_recorder.h"
#include "common/users/users.h"
#include "operator/controller/node_requests.h"
#include "tests/lib/kube/fake_api_server.h"
#include "tests/lib/kube/manual_clock.h"

namespace dynamo::op {

class ResourceWorld {
 public:
  static constexpr char kUrl[] = "s3://b/demo";

  // What becomes of a request to the API server.
  enum class Fate { kAnswered, kFails, kAnswerLost, kOperatorDies };
  struct NodeJob {
    std::string pod, type;
    admin::BackupOperation asks;
    admin::Backup progress;
  };

  ResourceWorld();

  // ---- Resources. `plural` is without "dynamo", such as "backups"; or "secrets", "configmaps", "serviceaccounts" or
  // "pods".

  static std::string PathOf(const std::string& plural, const std::string& name = "");
  // The spec gets the cluster and, if its kind has one, the url.
  void Add(const std::string& plural, const std::string& name, kube::Object spec = {}, kube::Object metadata = {});
  kube::Object Get(const std::string& plural, const std::string& name) { return api.Get(PathOf(plural, name)); }
  std::vector<std::string> Names(const std::string& plural);
  void Patch(const std::string& plural, const std::string& name, const kube::Object& patch);
  void Delete(const std::string& plural, const std::string& name);
  void LoseStatus(const std::string& plural, const std::string& name);
  // Such as "False SecretMissing: there is no Secret mine".
  std::string Said(const std::string& plural, const std::string& name, const char* condition = "Ready");
  void SetAvailable(bool available);
  void AddReadyPod(const std::string& pod);
  // The Secret of users that the pod has started with; empty: none.
  void MountUsers(const std::string& pod, const std::string& secret);
  void AddPasswordSecret(const std::string& name, const std::string& password, bool labelled = true);
  std::string SecretField(const std::string& name, const char* field);
  // The users that the nodes read.
  Users WrittenUsers();

  // ---- The operator. Each pass is that of a new process.

  // `name`: of the resource; for users and "logs", of the cluster. Returns whether it has succeeded.
  // With `between`, the same reconciler passes twice, first for the resource `first` if there is one.
  bool Pass(const std::string& plural, const std::string& name, const std::function<void()>& between = nullptr,
            const std::string& first = "");
  void PassAll();
  // Lets the time pass, then runs operator and nodes until all that is due has been done.
  void RunFor(Duration time);

  // ---- The nodes

  // A job has 7 objects, and one for the bucket "none" has none.
  void EndJobs(const std::string& state = "done", const std::vector<std::string>& gaps = {});
  void RestartNodes() { jobs.clear(); }
  void StoreBackup(const std::string& id, bool complete = true);
  void DeleteStored(const std::string& id);
  void DamageStored(const std::string& id);
  void GiveFolderToAnotherCluster() { folder_.of_other_cluster = true; }
  void StoreLog(std::vector<admin::LogInterval> window, const std::string& error = "");
  void SetLogWriter(const std::string& cluster_id, uint64_t rounds) {
    folder_.log_cluster_id = cluster_id;
    folder_.log_rounds = rounds;
  }
  std::vector<std::string> StoredIds() const;
  // Such as "demo-a-0 backup", for each operation that has begun.
  std::vector<std::string> Asked() const;

  testing::FakeApiServer api;
  testing::ManualClock clock;
  Metrics metrics;
  std::function<Fate(const http::Request&)> fate;
  std::set<std::string> silent, busy, cut_off, with_broken_link;  // Pods.
  std::string token = "none";                                     // Of the last node that was asked.
  std::vector<NodeJob> jobs, begun;
  admin::Topology ring;
  admin::BackupLog log;
  std::vector<admin::BackupLogSettings> log_changes;  // That were asked for.
  std::optional<admin::Client::Reply> log_refusal;    // The answer to these; nullopt: they are made.
  bool log_answer_is_lost = false;
  std::map<std::string, admin::Client::Reply> pages_of_trigger;  // By their paths; the others get no answer.
  std::function<admin::Client::Reply(const std::string& operation, const kube::Object& parameters)> answer_for_table;
  std::map<std::string, kube::Object> documents;  // Of the API server, by their paths.
  bool nodes_are_outdated = false;
  int passwords_hashed = 0;
  Duration time_of_a_hash{0};
  bool folder_is_gone = false, storage_hangs = false;
  int listings = 0;                          // Requests for the list of backups.
  std::optional<std::string> users_in_pods;  // nullopt: the file of the Secret.

 private:
  http::Answer AnswerAsApiServer(const http::Request& request);
  Result<admin::Client::Reply> AnswerAsNode(const std::string& pod, const std::string& method, const std::string& path,
                                            const std::string& body);
  Result<admin::Client::Reply> ChangeLog(const std::string& body);
  Result<admin::Client::Reply> Start(NodeJob job, const kube::Object& body);

  std::unique_ptr<kube::RestClient> client_;
  NodeAdminOptions nodes_;
  admin::Backups folder_;
  bool dead_ = false;
  int passwords_ = 0, backups_ = 0;
};

}  // namespace dynamo::op

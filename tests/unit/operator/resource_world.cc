#include "tests/unit/operator/resource_world.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "common/admin/json.h"
#include "common/admin/metrics_text.h"
#include "common/base/text.h"
#include "common/users/users_reloader.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/job.h"
#include "operator/controller/backup/job_reconciler.h"
#include "operator/controller/backup/log_reconciler.h"
#include "operator/controller/backup/schedule_reconciler.h"
#include "operator/controller/bucket_type_reconciler.h"
#include "operator/controller/certificate_secrets.h"
#include "operator/controller/table_reconciler.h"
#include "operator/controller/trigger_reconciler.h"
#include "operator/controller/user_reconciler.h"

namespace dynamo::op {
namespace {

admin::Client::Reply ReplyWith(const auto& value) { return {200, kube::json::serialize(admin::ToJson(value))}; }

bool Runs(const ResourceWorld::NodeJob& job) { return job.progress.state == "running"; }

}  // namespace

ResourceWorld::ResourceWorld() {
  kube::RestClientOptions options;
  options.field_manager = "test";
  options.attempts_max = 1;
  options.answer = [this](const http::Request& request) { return AnswerAsApiServer(request); };
  kube::KubeConfig nowhere;
  nowhere.tls = false;
  client_ = *kube::RestClient::Make(nowhere, &clock, nullptr, options);
  nodes_.connect = [this](const NodeView& node, std::chrono::milliseconds) {
    token = node.admin_token;
    return admin::Client([this, pod = node.name](const auto& method, const auto& path, const auto& body) {
      return AnswerAsNode(pod, method, path, body);
    });
  };
  api.Do("POST", PathOf("clusters"), {{"metadata", {{"name", "demo"}}}, {"spec", {{"auth", {{"enabled", true}}}}}});
  SetAvailable(true);
  for (const char* pod : {"demo-a-0", "demo-a-1"}) AddReadyPod(pod);
  api.Do("POST", PathOf("secrets"),
         {{"metadata", {{"name", "demo-binding"}, {"labels", {{kManagedByLabel, kOperatorName}}}}},
          {"data", {{"uri", Base64Encode("https://demo.shop.svc:8098")}, {"redisPort", Base64Encode("6379")}}}});
  ring.types.push_back({"default", "lww", "sync"});
}

// ---- Resources

std::string ResourceWorld::PathOf(const std::string& plural, const std::string& name) {
  const bool core = plural == "secrets" || plural == "configmaps" || plural == "serviceaccounts" || plural == "pods";
  return (core ? "/api/v1/namespaces/shop/" : "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamo") + plural +
         (name.empty() ? "" : "/" + name);
}

void ResourceWorld::Add(const std::string& plural, const std::string& name, kube::Object spec, kube::Object metadata) {
  spec.emplace("cluster", "demo");
  if (plural != "users" && plural != "buckettypes" && plural != "tables") spec.emplace("url", kUrl);
  metadata["name"] = name;
  metadata["creationTimestamp"] = kube::Time(clock.Wall());
  api.Do("POST", PathOf(plural), {{"metadata", std::move(metadata)}, {"spec", std::move(spec)}});
}

std::vector<std::string> ResourceWorld::Names(const std::string& plural) {
  std::vector<std::string> names;
  for (const kube::Object& object : api.List(PathOf(plural))) names.push_back(kube::NameOf(object));
  return names;
}

void ResourceWorld::Patch(const std::string& plural, const std::string& name, const kube::Object& patch) {
  api.Do("PATCH", PathOf(plural, name), patch);
}

void ResourceWorld::Delete(const std::string& plural, const std::string& name) {
  api.set_time(kube::Time(clock.Wall()));
  api.Do("DELETE", PathOf(plural, name));
}

void ResourceWorld::LoseStatus(const std::string& plural, const std::string& name) {
  api.Do("PATCH", PathOf(plural, name) + "/status", {{"status", nullptr}});
}

std::string ResourceWorld::Said(const std::string& plural, const std::string& name, const char* condition) {
  const auto conditions = kube::Conditions::FromStatus(Get(plural, name));
  const kube::Condition* found = conditions.Get(condition);
  return found == nullptr ? "" : found->status + " " + found->reason + ": " + found->message;
}

void ResourceWorld::AddReadyPod(const std::string& pod) {
  const kube::Object ready{{"type", "Ready"}, {"status", "True"}};
  api.Do("POST", "/api/v1/namespaces/shop/pods",
         {{"metadata",
           {{"name", pod},
            {"labels",
             {{"app.kubernetes.io/name", "dynamo"},
              {"app.kubernetes.io/instance", "demo"},
              {"app.kubernetes.io/component", "node"}}}}},
          {"status", {{"podIP", "10.0.0.1"}, {"conditions", kube::json::array{ready}}}}});
  MountUsers(pod, "demo-users");
}

void ResourceWorld::SetAvailable(bool available) {
  const kube::Object condition{{"type", "Available"}, {"status", available ? "True" : "False"}, {"message", "x"}};
  api.Do("PATCH", PathOf("clusters", "demo") + "/status",
         {{"status", {{"clusterID", "0123abcd-4567"}, {"conditions", kube::json::array{condition}}}}});
}

void ResourceWorld::AddPasswordSecret(const std::string& name, const std::string& password, bool labelled) {
  Delete("secrets", name);
  kube::Object labels;
  if (labelled) labels[kPasswordLabel] = "true";
  api.Do("POST", PathOf("secrets"),
         {{"metadata", {{"name", name}, {"labels", labels}}}, {"data", {{"password", Base64Encode(password)}}}});
}

std::string ResourceWorld::SecretField(const std::string& name, const char* field) {
  return Held(Get("secrets", name), field);
}

Users ResourceWorld::WrittenUsers() {
  const std::string file = SecretField("demo-users", "users.yaml");
  if (file.empty()) return {};
  auto users = Users::Parse(file, "users.yaml");
  EXPECT_TRUE(users) << (users ? "" : users.error().message);
  return users ? std::move(*users) : Users();
}

// ---- The operator

http::Answer ResourceWorld::AnswerAsApiServer(const http::Request& request) {
  const Fate drawn = dead_ ? Fate::kFails : fate ? fate(request) : Fate::kAnswered;
  dead_ |= drawn == Fate::kOperatorDies;
  if (drawn == Fate::kAnswered && documents.contains(request.target))
    return {200, {}, kube::json::serialize(documents.at(request.target))};
  if (drawn == Fate::kAnswered) return api.Answer(request);
  if (drawn != Fate::kFails) api.Answer(request);
  return {500, {}, kube::json::serialize(testing::FakeStatus(500, "InternalError", "etcd is away").body)};
}

bool ResourceWorld::Pass(const std::string& plural, const std::string& name, const std::function<void()>& between,
                         const std::string& first) {
  dead_ = false;
  api.set_time(kube::Time(clock.Wall()));
  kube::EventRecorder events(client_.get(), Logger(), "test");
  std::unique_ptr<kube::Reconciler> reconciler;
  if (plural == "users") {
    const auto password = [this] { return fmt::format("secret-{}", ++passwords_); };
    const auto hash = [this](std::string_view text, std::string_view salt, uint32_t iterations) {
      ++passwords_hashed;
      clock.Advance(time_of_a_hash);
      return HashPassword(text, salt, iterations);
    };
    reconciler =
        std::make_unique<UserReconciler>(client_.get(), Logger(), nodes_, password, /*hash_iterations=*/1, hash);
  } else if (plural == "logs") {
    reconciler = std::make_unique<LogReconciler>(client_.get(), &events, Logger(), nodes_);
  } else if (plural == "buckettypes") {
    reconciler = std::make_unique<BucketTypeReconciler>(client_.get(), Logger(), nodes_);
  } else if (plural == "tables") {
    reconciler = std::make_unique<TableReconciler>(client_.get(), Logger(), nodes_);
  } else if (plural == "triggers") {
    const auto get_page = [this](const std::string&, const std::string& path) -> Result<admin::Client::Reply> {
      if (!pages_of_trigger.contains(path)) return Fail(Errc::kTimeout, "no answer");
      return pages_of_trigger.at(path);
    };
    reconciler = std::make_unique<TriggerReconciler>(client_.get(), Logger(), &metrics, "dynamo", get_page);
  } else if (plural == "backupschedules") {
    reconciler = std::make_unique<ScheduleReconciler>(client_.get(), Logger(), &metrics, nodes_);
  } else {
    const kube::Resource* resource = plural == "backups" ? &DynamoBackups() : &DynamoRestores();
    reconciler = std::make_unique<JobReconciler>(client_.get(), &events, Logger(), resource, nodes_);
  }
  if (between) {
    reconciler->Reconcile("shop/" + (first.empty() ? name : first));
    between();
  }
  return !reconciler->Reconcile("shop/" + name).failed;
}

void ResourceWorld::MountUsers(const std::string& pod, const std::string& secret) {
  const kube::Object variable{{"name", kUsersFileVariable}, {"value", secret.empty() ? "" : "users.yaml"}};
  const kube::Object container{{"name", "node"}, {"env", kube::json::array{variable}}};
  const kube::Object volume{{"name", kUsersVolume}, {"secret", {{"secretName", secret}}}};
  api.Do("PATCH", "/api/v1/namespaces/shop/pods/" + pod,
         {{"spec", {{"containers", kube::json::array{container}}, {"volumes", kube::json::array{volume}}}}});
}

void ResourceWorld::PassAll() {
  for (const char* plural : {"backupschedules", "backups", "restores", "buckettypes"}) {
    for (const std::string& name : Names(plural)) Pass(plural, name);
  }
  Pass("users", "demo");
}

void ResourceWorld::RunFor(Duration time) {
  clock.Advance(time);
  for (int round = 0; round < 6; ++round) PassAll(), EndJobs();
}

// ---- The nodes

Result<admin::Client::Reply> ResourceWorld::AnswerAsNode(const std::string& pod, const std::string& method,
                                                         const std::string& path, const std::string& body) {
  if (dead_ || silent.contains(pod)) return Fail(Errc::kTimeout, "no answer");
  listings += path.starts_with("/backups");
  if (path.starts_with("/backups") && storage_hangs) return Fail(Errc::kTimeout, "no answer");
  if (path.starts_with("/backups") && folder_is_gone) return admin::Client::Reply{500, R"({"error": "no folder"})"};
  if (path.starts_with("/backups")) return ReplyWith(folder_);
  if (path == "/backup-log") return method == "GET" ? ReplyWith(log) : ChangeLog(body);
  if (path.starts_with("/table-operations/"))
    return answer_for_table(path.substr(path.rfind('/') + 1), *kube::ParseObject(body));
  if (path == "/clients" && !nodes_are_outdated) return ReplyWith(admin::UnsecuredClients{});
  if (path == "/metrics") {
    Metrics of_node;
    of_node.gauge(kUsersFileHashGauge, "")
        .Set(UsersFileHash(users_in_pods.value_or(SecretField("demo-users", "users.yaml"))));
    return admin::Client::Reply{200, admin::MetricsText(of_node)};
  }
  if (path == "/members") {
    admin::Members members;
    members.members.resize(3);
    for (admin::Member& other : members.members) {
      other.state = "normal";
      other.liveness = cut_off.contains(pod) ? "dead" : "alive";
    }
    return ReplyWith(members);
  }
  if (path == "/identity" && with_broken_link.contains(pod))
    return ReplyWith(admin::Identity{"", "", 1, "normal", false, {"other"}});
  if (path == "/topology") return ReplyWith(cut_off.contains(pod) ? admin::Topology{} : ring);
  const std::string id = path.substr(path.rfind('/') + 1);
  for (const NodeJob& job : jobs) {
    if (job.pod == pod && job.progress.id == id) return ReplyWith(job.progress);
  }
  if (method == "GET") return admin::Client::Reply{404, R"({"error": "no such operation"})"};
  const kube::Object fields = *kube::ParseObject(body);
  NodeJob job{pod, kube::StringAt(fields, "type"), admin::FromJson<admin::BackupOperation>(body).value(), {}};
  job.progress.id = id;
  job.progress.state = "running";
  return Start(std::move(job), fields);
}

Result<admin::Client::Reply> ResourceWorld::ChangeLog(const std::string& body) {
  const auto& asked = log_changes.emplace_back(admin::FromJson<admin::BackupLogSettings>(body).value());
  if (log_refusal) return *log_refusal;
  if (asked.url != log.url) log = {};
  log.url = asked.url;
  log.days = asked.days;
  if (log_answer_is_lost) return Fail(Errc::kTimeout, "no answer");
  return ReplyWith(log);
}

Result<admin::Client::Reply> ResourceWorld::Start(NodeJob job, const kube::Object& body) {
  const auto running =
      std::ranges::find_if(jobs, [&](const NodeJob& other) { return other.pod == job.pod && Runs(other); });
  if (job.type == "cancel-backup") {
    if (running == jobs.end()) return admin::Client::Reply{404, R"({"error": "no job is running here"})"};
    EXPECT_EQ(kube::StringAt(body, "operationID"), running->progress.id);
    running->progress.state = "failed";
    running->progress.error = "cancelled";
    return ReplyWith(running->progress);
  }
  if (job.type.ends_with("-bucket-type")) {
    if (busy.contains(job.pod)) return admin::Client::Reply{409, R"({"error": "a change is in progress"})"};
    const std::string name = kube::StringAt(body, "name");
    if (job.type.starts_with("create")) ring.types.push_back({name, kube::StringAt(body, "policy"), "sync"});
    std::ranges::find(ring.types, name, &admin::Topology::Type::name)->n_val =
        static_cast<uint32_t>(kube::IntAt(body, "nVal"));
    begun.push_back(std::move(job));
    return admin::Client::Reply{200, R"({"state": "done"})"};
  }
  if (busy.contains(job.pod) || running != jobs.end())
    return admin::Client::Reply{503, R"({"error": "operation x is running here"})"};
  job.progress.backup = job.asks.backup;
  if (job.type == "backup" && job.asks.backup.empty()) job.progress.backup = fmt::format("b{}", ++backups_);
  if (job.type == "restore" && job.asks.backup.empty()) job.progress.backup = StoredIds().back();
  if (job.asks.reads_log()) job.progress.backup = "base";
  begun.push_back(job);
  jobs.push_back(job);
  return ReplyWith(job.progress);
}

void ResourceWorld::DeleteStored(const std::string& id) {
  std::erase_if(folder_.backups, [&id](const admin::Backups::Summary& backup) { return backup.id == id; });
}

void ResourceWorld::DamageStored(const std::string& id) {
  std::ranges::find(folder_.backups, id, &admin::Backups::Summary::id)->unreadable = "cut off";
}

void ResourceWorld::EndJobs(const std::string& state, const std::vector<std::string>& gaps) {
  for (NodeJob& job : jobs) {
    if (!Runs(job)) continue;
    job.progress.state = state;
    job.progress.gaps = gaps;
    job.progress.objects = job.asks.bucket == "none" ? 0 : 7;
    job.progress.error = "disk full";
    if (state == "done" && job.type == "backup") StoreBackup(job.progress.backup, gaps.empty());
    if (state == "done" && job.type == "delete-backup") DeleteStored(job.asks.backup);
  }
}

void ResourceWorld::StoreBackup(const std::string& id, bool complete) {
  DeleteStored(id);  // A folder has one manifest for an id.
  for (admin::Backups::Summary& backup : folder_.backups) backup.latest = false;
  admin::Backups::Summary& added = folder_.backups.emplace_back();
  added.id = id;
  added.began_ms = added.ended_ms = clock.Wall() / 1000;
  added.complete = complete;
  added.latest = true;
}

void ResourceWorld::StoreLog(std::vector<admin::LogInterval> window, const std::string& error) {
  folder_.log = std::move(window);
  folder_.log_error = error;
}

std::vector<std::string> ResourceWorld::StoredIds() const {
  std::vector<std::string> ids;
  ids.reserve(folder_.backups.size());
  for (const admin::Backups::Summary& backup : folder_.backups) ids.push_back(backup.id);
  return ids;
}

std::vector<std::string> ResourceWorld::Asked() const {
  std::vector<std::string> asked;
  asked.reserve(begun.size());
  for (const NodeJob& job : begun) asked.push_back(job.pod + " " + job.type);
  return asked;
}

}  // namespace dynamo::op

#include "tests/unit/operator/world.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "common/admin/json.h"
#include "common/users/users.h"

namespace dynamo::op {
namespace {

namespace json = kube::json;
using kube::Object;
using kube::StringAt;

constexpr char kClusterPath[] = "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters/demo";
constexpr char kSetsPath[] = "/apis/apps/v1/namespaces/shop/statefulsets";
constexpr char kPodsPath[] = "/api/v1/namespaces/shop/pods";

std::string Under(const char* collection, const std::string& name) { return std::string(collection) + "/" + name; }

}  // namespace

World::World() {
  Connect();
  Apply({{"version", "1.0.0"}});
  AllowExpansion(true);
  StartOperator();
}

World::World(const World& other) : WorldMemory(other), api(other.api) {
  clock.Advance(other.clock.Now() - clock.Now());
  Connect();
  StartOperator();
}

World::~World() = default;

void World::Connect() {
  api.set_intercept([this](const testing::FakeRequest&) -> std::optional<testing::FakeReply> {
    if (stopped()) return testing::FakeReply{500, "", {}};
    return std::nullopt;
  });
  api.set_on_write([this](const testing::FakeRequest& request) { OnWrite(request); });
}

void World::Apply(const Object& spec) {
  if (api.Get(kClusterPath).empty()) {
    api.Do("POST", "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters",
           {{"apiVersion", "dynamo.internal/v1alpha1"},
            {"kind", "DynamoCluster"},
            {"metadata", {{"name", "demo"}, {"namespace", "shop"}}},
            {"spec",
             {{"replicas", 3},
              {"insecure", true},
              {"clientGracePeriod", "0s"},
              {"racks", json::array{Object{{"name", "a"}}, Object{{"name", "b"}}, Object{{"name", "c"}}}}}}});
  }
  api.Do("PATCH", kClusterPath, {{"spec", spec}});
}

Object World::Cluster() { return api.Get(kClusterPath); }

void World::StartOperator(ClusterReconciler::Planner planner, const std::string& image) {
  stopped_ = false;
  writes_left_ = -1;
  OperatorOptions options;
  options.operator_namespace = "dynamo-system";
  options.default_image = image;
  options.cluster_domain = "k8s.example";
  options.nodes.parallel_requests_max = 1;  // The simulated nodes are not thread-safe.
  options.nodes.connect = [this](const NodeView& node, std::chrono::milliseconds) {
    return admin::Client([this, pod = node.name, token = node.admin_token](
                             const auto& method, const auto& path, const auto& body) -> Result<admin::Client::Reply> {
      if (!nodes_.contains(pod)) return Fail(Errc::kUnavailable, pod + " is not up");
      if (path != "/metrics" && AsksForToken(pod) && token != SecretText("demo-admin", "token")) {
        ++refused_;
        return admin::Client::Reply{401, "{\"error\": \"administrator's token required\"}"};
      }
      return AnswerNode(pod, method, path, body);
    });
  };
  kube::RestClientOptions client_options;
  client_options.field_manager = "dynamo-operator";
  client_options.answer = [this](const http::Request& request) { return api.Answer(request); };
  kube::KubeConfig nowhere;
  nowhere.tls = false;
  client_ = *kube::RestClient::Make(nowhere, &clock, &metrics, client_options);
  const Logger log(LogLevel::kWarn, [this](LogLevel, std::string_view line) { log_.emplace_back(line); });
  events_ = std::make_unique<kube::EventRecorder>(client_.get(), log, "dynamo-operator");
  reconciler_ = std::make_unique<ClusterReconciler>(
      client_.get(), events_.get(), log, &metrics, options,
      [this] { return fmt::format("00000000-0000-0000-0000-{:012}", ++ids_); }, std::move(planner));
  user_reconciler_ = std::make_unique<UserReconciler>(client_.get(), log, options.nodes, DrawSecret,
                                                      /*hash_iterations=*/1);
  user_reconciler_->OnNewFirstLogin([this](const std::string& key) { reconciler_->Disturb(key); });
}

void World::Pass() {
  Disturb();
  PassUndisturbed();
}

void World::PassWithoutUsers() {
  Disturb();
  reconciler_->Reconcile("shop/demo");
}

void World::PassUndisturbed() {
  if (!kube::BoolAt(Cluster(), "spec.insecure")) user_reconciler_->Reconcile("shop/demo");
  reconciler_->Reconcile("shop/demo");
}

void World::DeleteCluster() {
  const std::string uid = kube::UidOf(Cluster());
  api.Do("DELETE", kClusterPath);
  for (const char* path : {kSetsPath, kClaimsPath, "/api/v1/namespaces/shop/secrets"}) {
    for (const Object& object : api.List(path)) {
      if (json::serialize(kube::ArrayAt(object, "metadata.ownerReferences")).find('"' + uid + '"') != std::string::npos)
        api.Do("DELETE", Under(path, kube::NameOf(object)));
    }
  }
  for (const Object& pod : api.List(kPodsPath)) api.Do("DELETE", Under(kPodsPath, kube::NameOf(pod)));
  nodes_.clear();
}

std::string World::RingZoneAt(const std::string& pod) {
  const admin::Member* member = MemberOf(NodeIdAt(pod));
  return member == nullptr ? "" : member->zone;
}

admin::Client::Reply World::UnsecuredClientsAt(const std::string& pod) {
  if (ImageAt(pod).ends_with(":0.3.0")) return {404, "{\"error\": \"no such resource\"}"};
  admin::UnsecuredClients clients = unsecured_;
  clients.watched_ms = static_cast<uint64_t>((clock.Now() - started_.at(pod)) / std::chrono::milliseconds(1));
  return {200, json::serialize(admin::ToJson(clients))};
}

bool World::RunUntilTrue(const char* type, int turns) {
  for (int i = 0; i < turns; ++i) {
    Pass();
    if (stopped()) return false;
    const Object cluster = Cluster();
    const auto conditions = kube::Conditions::FromStatus(cluster);
    const kube::Condition* said = conditions.Get(type);
    // A cluster is also Ready while its replicas are compared or its volumes grow.
    const bool busy = std::string_view(type) == "Ready" && kube::Find(cluster, "status.operation.id") != nullptr;
    if (!busy && said != nullptr && said->status == "True" &&
        said->observed_generation == kube::IntAt(cluster, "metadata.generation")) {
      return true;
    }
    Act();
  }
  return false;
}

void World::Act() {
  clock.Advance(std::chrono::seconds(10));
  for (const Object& set : api.List(kSetsPath)) ActSet(set);
  ActVolumes();
  ActCertManager();
  ActCertificates();
  if (!ring_ || slow_) return;
  for (admin::Member& member : ring_->members) {
    const std::string before = member.state;
    // A node that lost its volume receives nothing and cannot complete its removal.
    if (before == "joining" && Lives(member.id)) member.state = "normal";
    // A leaving node needs all other nodes to receive its partitions.
    const bool all_receive = std::ranges::all_of(ring_->members, [&](const admin::Member& other) {
      return other.id == member.id || !HoldsPlace(other) || Lives(other.id);
    });
    if (before == "leaving" && all_receive) ring_->pending_owners.clear();
    if (before == "leaving" && ring_->pending_owners.empty() && Lives(member.id)) member.state = "left";
    if (before != member.state) ring_->hash = "hash-" + std::to_string(++ring_->epoch);
  }
  for (auto& [id, done] : repairs_) done = true;
}

std::string World::NodeIdAt(const std::string& pod) {
  const auto found = volumes_.find(kube::UidOf(api.Get(Under(kClaimsPath, "data-" + pod))));
  return found == volumes_.end() ? "" : found->second.node_id;
}

admin::Member* World::MemberOf(const std::string& node_id) {
  if (!ring_) return nullptr;
  const auto found = std::ranges::find(ring_->members, node_id, &admin::Member::id);
  return found == ring_->members.end() ? nullptr : &*found;
}

std::string World::StateOf(const std::string& pod) {
  const std::string id = NodeIdAt(pod);
  const admin::Member* member = MemberOf(id);
  return member == nullptr ? "" : member->state;
}

admin::Client::Reply World::AnswerNode(const std::string& pod, const std::string& method, const std::string& path,
                                       const std::string& body) {
  const auto found = volumes_.find(kube::UidOf(api.Get(Under(kClaimsPath, "data-" + pod))));
  if (stopped_ || silent_.contains(pod) || broken_.contains(pod) || found == volumes_.end() ||
      off_.contains(found->second.kube_node))
    return {500, "{}"};
  Volume& volume = found->second;
  if (path == "/plan" && ring_) return {200, json::serialize(admin::ToJson(PlanNow(body)))};
  if (method == "PUT") {
    Object request = kube::ParseObject(body).value_or(Object{});
    request["id"] = path.substr(path.rfind('/') + 1);
    return Operate(pod, request);
  }
  if (path == "/identity") {
    const bool member = !volume.cluster_id.empty();
    const char* state = pod == rolled_back_ ? "rolled back" : member ? "normal" : "empty";
    return {200, json::serialize(admin::ToJson(
                     admin::Identity{volume.node_id, volume.cluster_id, 1, state, volume.empty, unreached_[pod]}))};
  }
  if (path == "/metrics") return {200, StatisticsOf(pod)};
  if (path == "/clients") return UnsecuredClientsAt(pod);
  if (path == "/disk") return {200, json::serialize(admin::ToJson(disk_))};
  if (path == "/hints") return {200, "{\"total\": 0}"};
  if (path.starts_with("/safety") && ring_) {
    const std::string_view without = std::string_view(path).substr(path.rfind('=') + 1);
    return {200, json::serialize(admin::ToJson(SafetyNow(volume.node_id, std::string(without))))};
  }
  if (path == "/members" && ring_) return {200, json::serialize(admin::ToJson(MembersNow(volume.node_id)))};
  if (path.starts_with("/operations/")) {
    const auto repair = repairs_.find(path.substr(12));
    if (repair == repairs_.end()) return {404, "{\"error\": \"no such operation\"}"};
    return {200, json::serialize(admin::ToJson(RepairOf(repair->first, repair->second)))};
  }
  if (path == "/topology" && ring_ && !volume.cluster_id.empty()) return {200, json::serialize(admin::ToJson(*ring_))};
  return {503, "{\"error\": \"no cluster\"}"};
}

World::Volume* World::VolumeOf(const std::string& node_id) {
  for (auto& [uid, volume] : volumes_) {
    if (volume.node_id == node_id) return &volume;
  }
  return nullptr;
}

admin::Client::Reply World::Operate(const std::string& pod, const Object& request) {
  const std::string type = StringAt(request, "type");
  if (OperationStep().empty()) violations_.push_back(type + " of " + pod + " before it was recorded");
  if (type == "create") {
    if (ring_) return {409, "{\"error\": \"a cluster is here\"}"};
    if (++rings_formed_ > 1) violations_.push_back("a second ring was formed");
    ring_.emplace();
    ring_->cluster_id = StringAt(request, "clusterID");
    ring_->epoch = 1;
    ring_->partitions = static_cast<uint32_t>(kube::IntAt(request, "partitions"));
    ring_->types = {{"default", "lww", "sync", static_cast<uint32_t>(kube::IntAt(request, "nVal"))}};
    ring_->hash = "hash-1";
    const size_t asked = kube::Find(request, "members")->get_array().size();
    if (asked != nodes_.size()) violations_.push_back("the ring was formed without all nodes");
    for (const std::string& name : nodes_) {
      admin::Member member;
      member.id = NodeIdAt(name);
      member.name = name;
      member.state = "normal";
      if (ring_->members.size() < asked)
        member.zone = StringAt(kube::ArrayAt(request, "members")[ring_->members.size()].get_object(), "zone");
      ring_->members.push_back(member);
      for (auto& [uid, each] : volumes_) {
        if (each.node_id == member.id) each.cluster_id = ring_->cluster_id, each.empty = false;
      }
    }
  } else {
    if (!ring_ || MemberOf(NodeIdAt(pod)) == nullptr) return {503, "{\"error\": \"this node is of no ring\"}"};
    if (type == "replace" || type == "forget" || type == "repair") return OperateReplacement(request);
    if (type != "change") Change(type, StringAt(request, "nodeID"));
    for (const json::value& joining : kube::ArrayAt(request, "join")) {
      const std::string id = StringAt(joining.get_object(), "nodeID");
      Change("join", id);
      if (admin::Member* member = MemberOf(id)) member->zone = StringAt(joining.get_object(), "zone");
    }
    for (const json::value& leaving : kube::ArrayAt(request, "leave"))
      Change("leave", std::string(leaving.get_string()));
    ring_changes_ += type == "change";
  }
  CountWrite();
  return {200, "{\"state\": \"done\"}"};
}

void World::Change(const std::string& type, const std::string& node_id) {
  admin::Member* member = MemberOf(node_id);
  Volume* volume = VolumeOf(node_id);
  if (type == "join" && member == nullptr && volume != nullptr) {
    admin::Member joining;
    joining.id = node_id;
    joining.state = "joining";
    ring_->members.push_back(joining);
    volume->cluster_id = ring_->cluster_id;
    volume->empty = false;
  } else if (type != "join" && member != nullptr && member->state != (type == "leave" ? "leaving" : "normal")) {
    member->state = member->state == "leaving" ? "normal" : "leaving";  // The cancelled join is a leave.
    ring_->pending_owners.clear();
    if (member->state == "leaving") ring_->pending_owners.push_back(ring_->members.front().id);
  } else {
    return;
  }
  ring_->hash = "hash-" + std::to_string(++ring_->epoch);
}

void World::OnWrite(const testing::FakeRequest& request) {
  if (request.path.find("/events") != std::string::npos) return;
  CheckWrite(request);
  CountWrite();
}

void World::CheckWrite(const testing::FakeRequest& request) {
  const bool set = request.path.find("/statefulsets/") != std::string::npos;
  const bool claim = request.path.find("/persistentvolumeclaims/") != std::string::npos;
  const bool pod = request.path.find("/pods/") != std::string::npos;
  const std::string name = request.path.substr(request.path.rfind('/') + 1);
  const int64_t now = set ? kube::IntAt(api.Get(Under(kSetsPath, name)), "spec.replicas") : 0;
  // A new owner reference of a claim is no change of the volume.
  if (claim && request.method == "PATCH" && request.body.find("ownerReferences") != std::string::npos) return;
  // A changed template alone changes no pod: pods are deleted one by one.
  if ((claim || pod || (set && request.method != "PATCH") || (set && now != replicas_[name])) &&
      OperationStep().empty())
    violations_.push_back(request.path + " before it was recorded");
  if (claim && request.method == "DELETE") CheckRemovedClaim(name.substr(5));
  if (pod && request.method == "DELETE") CheckStoppedPod(name);
  if (set && request.method == "DELETE") return CheckOrphaned(request, name);
  if (!set) return;
  for (int64_t i = now; i < replicas_[name] && !GoesToSleep(name); ++i) {
    const std::string state = StateOf(fmt::format("{}-{}", name, i));
    if (!state.empty() && state != "left")
      violations_.push_back(fmt::format("{} shrank though its node {} is {}", name, i, state));
  }
  replicas_[name] = now;
}

void World::CountWrite() {
  ++writes_;
  if (writes_left_ > 0 && --writes_left_ == 0) stopped_ = true;
}

void World::StopAfterWrites(int writes) { writes_left_ = writes; }

bool World::stopped() { return stopped_; }

int World::writes() { return writes_; }

std::vector<std::string> World::log_lines() { return log_; }

std::vector<std::string> World::violations() { return violations_; }

std::string World::OperationStep() {
  const Object cluster = Cluster();
  const std::string type = StringAt(cluster, "status.operation.type");
  return type.empty() ? "" : type + "/" + StringAt(cluster, "status.operation.step");
}

std::string World::EndState() {
  std::string out = "operation=" + OperationStep();
  for (const Object& set : api.List(kSetsPath)) {
    out += fmt::format(" {}={}", kube::NameOf(set), kube::IntAt(set, "spec.replicas"));
  }
  for (const Object& pod : api.List(kPodsPath))
    out += fmt::format(" {}:{}:{}", kube::NameOf(pod), StateOf(kube::NameOf(pod)), ImageAt(kube::NameOf(pod)));
  for (const Object& claim : api.List(kClaimsPath))
    out += fmt::format(" {}:{}", kube::NameOf(claim), StringAt(claim, "status.capacity.storage"));
  for (const char* path : {"/api/v1/namespaces/shop/services", "/api/v1/namespaces/shop/secrets",
                           "/apis/policy/v1/namespaces/shop/poddisruptionbudgets"}) {
    for (const Object& object : api.List(path)) {
      out += fmt::format(" {}/{}", StringAt(object, "kind"), kube::NameOf(object));
      if (kube::Find(object, "spec.maxUnavailable") != nullptr)
        out += fmt::format("={}", kube::IntAt(object, "spec.maxUnavailable"));
    }
  }
  out += fmt::format(" rings={}", rings_formed_);
  for (const admin::Member& member : ring_ ? ring_->members : std::vector<admin::Member>()) out += " " + member.state;
  return out;
}

void World::FillVolume(const std::string& pod) {
  const std::string id = NodeIdAt(pod);
  for (auto& [uid, volume] : volumes_) {
    if (volume.node_id == id) volume.empty = false;
  }
}

void World::set_node_silent(const std::string& pod, bool silent) {
  silent ? void(silent_.insert(pod)) : void(silent_.erase(pod));
}

void World::set_ready_without(uint32_t owners) { ready_without_ = owners; }

void World::set_disk(const admin::Disk& disk) { disk_ = disk; }

void World::set_nodes_slow(bool slow) { slow_ = slow; }

void World::Turn(int times) {
  for (int i = 0; i < times; ++i) Pass(), Act();
}

kube::Condition World::GetCondition(const char* type) {
  const auto conditions = kube::Conditions::FromStatus(Cluster());
  return conditions.Get(type) == nullptr ? kube::Condition{} : *conditions.Get(type);
}

}  // namespace dynamo::op

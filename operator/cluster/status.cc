#include "operator/cluster/status.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <span>
#include <utility>

#include "common/admin/json.h"
#include "common/base/result.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;
using Step = Operation::Step;
using Type = Operation::Type;

constexpr std::array<std::pair<Type, const char*>, 9> kTypes = {{{Type::kCreate, "Create"},
                                                                 {Type::kScaleUp, "ScaleUp"},
                                                                 {Type::kScaleDown, "ScaleDown"},
                                                                 {Type::kReplace, "Replace"},
                                                                 {Type::kRollout, "Rollout"},
                                                                 {Type::kAntiEntropy, "AntiEntropy"},
                                                                 {Type::kHibernate, "Hibernate"},
                                                                 {Type::kWake, "Wake"},
                                                                 {Type::kGrowVolumes, "GrowVolumes"}}};
constexpr std::array<std::pair<Step, const char*>, 20> kSteps = {
    {{Step::kObjects, "Objects"},       {Step::kForm, "Form"},
     {Step::kAddPod, "AddPod"},         {Step::kJoin, "Join"},
     {Step::kLeave, "Leave"},           {Step::kCancelLeave, "CancelLeave"},
     {Step::kRemovePod, "RemovePod"},   {Step::kRemoveVolume, "RemoveVolume"},
     {Step::kDropVolume, "DropVolume"}, {Step::kAwaitPod, "AwaitPod"},
     {Step::kReplace, "Replace"},       {Step::kRebuild, "Rebuild"},
     {Step::kRepair, "Repair"},         {Step::kForget, "Forget"},
     {Step::kRestart, "Restart"},       {Step::kAwaitReady, "AwaitReady"},
     {Step::kStopPods, "StopPods"},     {Step::kStartPods, "StartPods"},
     {Step::kResize, "Resize"},         {Step::kRecreate, "Recreate"}}};

template <class T, size_t N>
bool Named(const std::array<std::pair<T, const char*>, N>& table, const std::string& name, T* out) {
  for (const auto& [value, known] : table) {
    if (name != known) continue;
    *out = value;
    return true;
  }
  return false;
}

template <class T, size_t N>
std::string NameIn(const std::array<std::pair<T, const char*>, N>& table, T wanted) {
  for (const auto& [value, name] : table) {
    if (value == wanted) return name;
  }
  return "Unknown";
}

// A member of the status. Missing fields have their defaults; kInvalidArgument: one has the wrong type.
template <class T>
Result<T> ReadMember(const kube::Object& object, const char* path) {
  const kube::json::value* found = kube::Find(object, path);
  return found == nullptr || found->is_null() ? T() : admin::FromJson<T>(kube::json::serialize(*found));
}

void ReadTemplates(const kube::Object& object, ClusterStatus* status) {
  const kube::json::value* racks = kube::Find(object, "status.racks");
  if (racks == nullptr || !racks->is_array()) return;
  for (const kube::json::value& item : racks->get_array()) {
    if (!item.is_object()) continue;
    const std::string hash = StringAt(item.get_object(), "template");
    if (!hash.empty()) status->templates[StringAt(item.get_object(), "name")] = hash;
  }
}

void ReadHibernation(const kube::Object& object, ClusterStatus* status) {
  const kube::json::value* found = kube::Find(object, "status.hibernation");
  if (found == nullptr || !found->is_object() || found->get_object().empty()) return;
  Hibernation& hibernation = status->hibernation.emplace();
  hibernation.since = StringAt(found->get_object(), "since");
  for (const kube::json::value& item : kube::ArrayAt(found->get_object(), "racks")) {
    if (!item.is_object()) continue;
    const int64_t replicas = kube::IntAt(item.get_object(), "replicas");
    hibernation.replicas[StringAt(item.get_object(), "name")] = static_cast<int>(replicas);
  }
}

}  // namespace

std::vector<Operation> EachOf(const Operation& operation) {
  std::vector<Operation> pods{operation};
  pods[0].also.clear();
  for (const Operation::Pod& pod : operation.also) {
    Operation& one = pods.emplace_back(pods[0]);
    one.rack = pod.rack;
    one.node = pod.node;
    one.node_id = pod.node_id;
    one.pod_uid = pod.pod_uid;
    one.volume_uid = pod.volume_uid;
  }
  return pods;
}

Operation Together(const std::vector<Operation>& pods) {
  Operation all = pods.at(0);
  for (const Operation& one : std::span(pods).subspan(1)) {
    all.also.push_back({one.rack, one.node, one.node_id, one.pod_uid, one.volume_uid});
  }
  return all;
}

std::string PodsOf(const Operation& operation) {
  std::string names = operation.node;
  for (const Operation::Pod& pod : operation.also) names += ", " + pod.node;
  return names;
}

std::string RepairIdOf(const Operation& operation) {
  return operation.id + "-repair-" + std::to_string(operation.attempts);
}

const KnownNode* ClusterStatus::FindNode(const std::string& name) const {
  const auto found = std::ranges::find(nodes, name, &KnownNode::name);
  return found == nodes.end() ? nullptr : &*found;
}

std::string NameOf(Type type) { return NameIn(kTypes, type); }
std::string NameOf(Step step) { return NameIn(kSteps, step); }

bool IsInBackground(const Operation& operation) {
  return operation.type == Operation::Type::kAntiEntropy || operation.step == Step::kResize;
}

bool AllowsDisruption(const Operation& operation) {
  switch (operation.step) {
    case Step::kObjects:
    case Step::kAddPod:
    case Step::kJoin:  // The former owners serve until the partitions are transferred.
    case Step::kLeave:
    case Step::kCancelLeave:
    case Step::kRemovePod:  // The node has left, or never was a member.
    case Step::kRemoveVolume:
    case Step::kResize: return true;
    case Step::kRepair: return operation.type == Type::kAntiEntropy;  // After a rebuild the node may lack data.
    default: return false;
  }
}

Result<ClusterStatus> ParseStatus(const kube::Object& object) {
  ClusterStatus status;
  status.observed_generation = kube::IntAt(object, "status.observedGeneration");
  status.cluster_id = StringAt(object, "status.clusterID");
  status.adopted = kube::BoolAt(object, "status.adopted");
  status.ring_epoch = kube::IntAt(object, "status.ring.epoch");
  status.conditions = kube::Conditions::FromStatus(object);
  status.nodes = ReadMember<std::vector<KnownNode>>(object, "status.nodes").value_or(std::vector<KnownNode>());
  ReadTemplates(object, &status);
  status.anti_entropy_completed = StringAt(object, "status.antiEntropy.lastCompleted");
  status.anti_entropy_token = StringAt(object, "status.antiEntropy.token");
  status.progress = StringAt(object, "status.progress.text");
  status.progressed_at = StringAt(object, "status.progress.since");
  if (const auto suspicion = ReadMember<Suspicion>(object, "status.suspicion"); suspicion && !suspicion->node.empty())
    status.suspicion = *suspicion;
  ReadHibernation(object, &status);
  status.seeded = kube::BoolAt(object, "status.sites.seeded");
  status.restore = {StringAt(object, "status.restore.state"), StringAt(object, "status.restore.url"),
                    StringAt(object, "status.restore.backup"), StringAt(object, "status.restore.time")};
  if (const std::string mode = StringAt(object, "status.tls.peers"); !mode.empty()) status.tls_peer_mode = mode;
  status.security = RecordedSecurity(object);
  const kube::json::value* recorded = kube::Find(object, "status.operation");
  if (recorded == nullptr || !recorded->is_object() || recorded->get_object().empty()) return status;

  const kube::Object& in = recorded->get_object();
  auto operation = ReadMember<Operation>(object, "status.operation");
  if (!operation || operation->id.empty() || !Named(kTypes, StringAt(in, "type"), &operation->type) ||
      !Named(kSteps, StringAt(in, "step"), &operation->step)) {
    return Fail(Errc::kCorrupt, fmt::format("status.operation has a type or step that this version does not know "
                                            "({}/{}): run the version of the operator that began it",
                                            StringAt(in, "type"), StringAt(in, "step")));
  }
  status.operation = std::move(*operation);
  return status;
}

kube::Object ToJson(const Operation& operation) {
  kube::Object out = admin::ToJson(operation).get_object();
  out["type"] = NameOf(operation.type);
  out["step"] = NameOf(operation.step);
  out["cancellable"] = operation.step == Step::kAddPod || operation.step == Step::kLeave;
  if (operation.progressed_at.empty()) out.erase("progressedAt");
  return out;
}

kube::Object ToJson(const FirstRestore& restore) {
  kube::Object out{{"state", restore.state}, {"url", restore.url}, {"backup", restore.backup}, {"time", nullptr}};
  if (!restore.time.empty()) out["time"] = restore.time;
  return out;
}

kube::Object ToJson(const Hibernation& hibernation) {
  kube::json::array racks;
  for (const auto& [name, replicas] : hibernation.replicas) {
    racks.push_back(kube::Object{{"name", name}, {"replicas", replicas}});
  }
  return {{"since", hibernation.since}, {"racks", std::move(racks)}};
}

}  // namespace dynamo::op

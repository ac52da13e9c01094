// Simulates the loss of volumes and Kubernetes nodes, and the replacement of their Dynamo nodes.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "common/admin/json.h"
#include "tests/unit/operator/world.h"

namespace dynamo::op {
namespace {

namespace json = kube::json;
using kube::Object;
using kube::StringAt;

constexpr char kPodPath[] = "/api/v1/namespaces/shop/pods/";
constexpr char kClaimPath[] = "/api/v1/namespaces/shop/persistentvolumeclaims/data-";
constexpr char kKubeNodePath[] = "/api/v1/nodes/";

admin::Client::Reply Refused(const std::string& why) { return {409, "{\"error\": \"" + why + "\"}"}; }

}  // namespace

admin::Repair RepairOf(const std::string& id, bool done) {
  admin::Repair repair;
  repair.id = id;
  repair.type = "repair";
  repair.state = done ? "done" : "running";
  repair.exchanges = 8;
  repair.exchanges_done = done ? 8 : 3;
  repair.keys_repaired = done ? 17 : 5;
  return repair;
}

std::string World::VolumeAt(const std::string& pod) { return kube::UidOf(api.Get(kClaimPath + pod)); }

std::string World::KubeNodeAt(const std::string& pod) {
  const std::string uid = VolumeAt(pod);
  const auto found = volumes_.find(uid);
  return found == volumes_.end() ? "" : found->second.kube_node;
}

bool World::IsOff(const std::string& pod) {
  const std::string kube_node = KubeNodeAt(pod);
  return off_.contains(kube_node);
}

void World::LoseVolume(const std::string& pod) {
  api.Do("DELETE", kClaimPath + pod);
  api.Do("DELETE", kPodPath + pod);
}

void World::PowerOff(const std::string& pod) {
  const std::string kube_node = KubeNodeAt(pod);
  const Object unavailable{{"type", "Ready"}, {"status", "Unknown"}, {"lastTransitionTime", kube::Time(clock.Wall())}};
  api.Do("PATCH", kKubeNodePath + kube_node + "/status", {{"status", {{"conditions", json::array{unavailable}}}}});
  off_.insert(kube_node);
}

void World::PowerOn(const std::string& pod) {
  const std::string kube_node = KubeNodeAt(pod);
  api.Do("PATCH", kKubeNodePath + kube_node + "/status",
         {{"status", {{"conditions", json::array{Object{{"type", "Ready"}, {"status", "True"}}}}}}});
  off_.erase(kube_node);
}

// Kubernetes deletes the pods of Kubernetes nodes that were removed.
void World::RemoveKubeNode(const std::string& pod) {
  PowerOff(pod);
  api.Do("DELETE", kKubeNodePath + KubeNodeAt(pod));
  api.Do("DELETE", kPodPath + pod);
}

// The pod is not deleted yet and waits for its volume on the old Kubernetes node.
void World::RenewKubeNode(const std::string& pod) {
  const std::string kube_node = KubeNodeAt(pod);
  PowerOff(pod);
  api.Do("DELETE", kKubeNodePath + kube_node);
  AddKubeNode(kube_node, "another");
}

void World::AddKubeNode(const std::string& name, const std::string& id) {
  api.Do("POST", "/api/v1/nodes",
         {{"metadata", {{"name", name}, {"labels", {{"kubernetes.io/hostname", name}}}}},
          {"status",
           {{"nodeInfo", {{"machineID", id}}},
            {"conditions", json::array{Object{{"type", "Ready"}, {"status", "True"}}}}}}});
}

int World::EventsOf(const std::string& reason) {
  int count = 0;
  for (const Object& event : api.List("/api/v1/namespaces/shop/events")) count += StringAt(event, "reason") == reason;
  return count;
}

std::string World::PodOf(const std::string& node_id) {
  for (const auto& [pod, uid] : claims_) {
    if (volumes_[uid].node_id == node_id) return pod;
  }
  return "";
}

bool World::Lives(const std::string& node_id) {
  const std::string pod = PodOf(node_id);
  if (pod.empty() || silent_.contains(pod) || broken_.contains(pod) || off_.contains(volumes_[claims_[pod]].kube_node))
    return false;
  return VolumeAt(pod) == claims_[pod] && !api.Get(kPodPath + pod).empty();
}

// A partition has one owner in each of the three racks.
admin::Safety World::SafetyNow(const std::string& asked, const std::string& without) {
  admin::Safety safety;
  safety.node_id = asked;
  safety.epoch = ring_->epoch;
  if (ready_without_ && (*ready_without_ < 2 || !without.empty()))
    safety.partitions.push_back({5, 3, 3, *ready_without_ + 1, *ready_without_});
  std::set<char> down, down_without;
  for (const admin::Member& member : ring_->members) {
    if (!HoldsPlace(member)) continue;
    const char rack = PodOf(member.id)[5];
    if (!Lives(member.id)) down.insert(rack);
    if (!Lives(member.id) || without.find(member.id) != std::string::npos) down_without.insert(rack);
  }
  if (down_without.empty()) return safety;
  safety.partitions.push_back(
      {7, 3, 3, 3 - static_cast<uint32_t>(down.size()), 3 - static_cast<uint32_t>(down_without.size())});
  return safety;
}

admin::Plan World::PlanNow(const std::string& body) {
  admin::Plan plan;
  plan.epoch = ring_->epoch;
  const std::vector<std::string> leave = admin::FromJson<admin::MemberOperation>(body).value().leave;
  for (const admin::Member& member : ring_->members) {
    if (!HoldsPlace(member)) continue;
    admin::Plan::Member planned;
    planned.id = member.id;
    planned.partitions_before = 48;
    planned.partitions_after = std::ranges::find(leave, member.id) != leave.end() ? 0 : 64;
    plan.members.push_back(std::move(planned));
  }
  return plan;
}

admin::Members World::MembersNow(const std::string& asked) {
  admin::Members out;
  out.node_id = asked;
  out.members = ring_->members;
  for (admin::Member& member : out.members) {
    const bool apart = PodOf(member.id).starts_with(cut_off_) != PodOf(asked).starts_with(cut_off_);
    member.liveness = Lives(member.id) && !apart ? "alive" : "dead";
  }
  for (const auto& [pod, uid] : claims_) {
    const std::string& id = volumes_[uid].node_id;
    if (MemberOf(id) != nullptr || !Lives(id)) continue;
    admin::Member non_member;
    non_member.id = id;
    non_member.liveness = "alive";
    out.members.push_back(non_member);
  }
  return out;
}

admin::Client::Reply World::OperateReplacement(const Object& request) {
  const std::string type = StringAt(request, "type");
  auto answer = type == "replace"  ? Replace(StringAt(request, "oldID"), StringAt(request, "nodeID"))
                : type == "forget" ? Forget(StringAt(request, "nodeID"))
                                   : Repair(StringAt(request, "id"));
  CountWrite();
  return answer;
}

admin::Client::Reply World::Replace(const std::string& lost, const std::string& with) {
  admin::Member* member = MemberOf(lost);
  Volume* volume = VolumeOf(with);
  if (member != nullptr && member->state == "replaced") return {200, "{\"state\": \"done\"}"};
  if (OperationStep() != "Replace/Replace") violations_.push_back("replaced in the step " + OperationStep());
  if (member == nullptr || volume == nullptr || !volume->empty) return Refused("no such members");
  if (Lives(lost)) {
    violations_.push_back("a member that lives was to be replaced");
    return Refused("is alive");
  }
  // Until its rebuild has completed, a replacement can only be replaced itself.
  const bool busy = std::ranges::any_of(
      ring_->members, [&](const admin::Member& each) { return each.state == "joining" && each.id != lost; });
  if (busy) {
    violations_.push_back("two were to be replaced at the same time");
    return Refused("another change is under way");
  }
  member->state = "replaced";
  admin::Member newcomer;
  newcomer.id = with;
  newcomer.name = PodOf(with);
  newcomer.state = "joining";
  ring_->members.push_back(newcomer);
  volume->cluster_id = ring_->cluster_id;
  volume->empty = false;
  ring_->hash = "hash-" + std::to_string(++ring_->epoch);
  return {200, "{\"state\": \"running\"}"};
}

admin::Client::Reply World::Forget(const std::string& lost) {
  const auto found = std::ranges::find(ring_->members, lost, &admin::Member::id);
  if (found == ring_->members.end()) return {200, "{\"state\": \"done\"}"};
  if (found->state == "leaving" && !Lives(lost) && ring_->pending_owners.empty()) {
    found->state = "left";
    ring_->hash = "hash-" + std::to_string(++ring_->epoch);
    return {200, "{\"state\": \"done\"}"};
  }
  if (found->state == "left") {
    if (Lives(lost)) violations_.push_back("a member was forgotten that lives");
    ring_->members.erase(found);
    ring_->hash = "hash-" + std::to_string(++ring_->epoch);
    return {200, "{\"state\": \"done\"}"};
  }
  if (found->state != "replaced") violations_.push_back("a member was forgotten that is " + found->state);
  const bool rebuilding =
      std::ranges::any_of(ring_->members, [](const admin::Member& each) { return each.state == "joining"; });
  if (rebuilding) violations_.push_back("the lost one was forgotten before the new one was rebuilt");
  const bool repaired = std::ranges::any_of(repairs_, [](const auto& repair) { return repair.second; });
  if (!repaired) violations_.push_back("the lost one was forgotten before the new one was compared with the others");
  ring_->members.erase(found);
  ring_->hash = "hash-" + std::to_string(++ring_->epoch);
  return {200, "{\"state\": \"done\"}"};
}

admin::Client::Reply World::Repair(const std::string& id) {
  repairs_.emplace(id, false);
  return {200, json::serialize(admin::ToJson(RepairOf(id, repairs_[id])))};
}

// Checks a deleted volume: its node has left, or its Kubernetes node is gone and that was recorded.
void World::CheckRemovedClaim(const std::string& pod) {
  if (!VolumeAt(pod).empty() || !ring_) return;
  const Volume& volume = volumes_[claims_[pod]];
  const admin::Member* member = MemberOf(volume.node_id);
  if (member == nullptr || !HoldsPlace(*member)) return;
  const bool recorded =
      OperationStep() == "Replace/DropVolume" && StringAt(Cluster(), "status.operation.lostVolumeUID") == claims_[pod];
  const Object kube_node = api.Get(kKubeNodePath + volume.kube_node);
  const bool kube_node_gone = kube_node.empty() || StringAt(kube_node, "status.nodeInfo.machineID") != volume.kube_node;
  if (recorded && kube_node_gone) return;
  violations_.push_back("the volume of " + pod + " was deleted, which is " + member->state);
}

}  // namespace dynamo::op

// A cluster as the planner sees it. It is idle until a test changes something.
#pragma once

#include <gmock/gmock.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "operator/cluster/plan/planner.h"

namespace dynamo::op {

inline constexpr char kOwnId[] = "11111111-1111-1111-1111-111111111111";

// Three nodes in three racks, with a ring and nothing to do.
struct Scene {
  ClusterSpec spec;
  ClusterStatus status;
  Observed observed;
  admin::Topology ring;

  Scene() {
    spec.name = "demo";
    spec.namespace_ = "shop";
    spec.racks = {{"a", "", 1}, {"b", "", 1}, {"c", "", 1}};
    spec.insecure = true;
    status.security.emplace();
    status.cluster_id = kOwnId;
    status.ring_epoch = 5;
    ring.cluster_id = kOwnId;
    ring.epoch = 7;
    ring.hash = "h";
    observed.objects_current = true;
    observed.safety.emplace().epoch = 7;
    observed.safety_without.emplace().epoch = 7;
    observed.plan_without.emplace().epoch = 7;
    for (const char* rack : {"a", "b", "c"}) {
      observed.racks.push_back({rack, 1, "uid", 1, 1, true});
      observed.racks.back().created = 1;
      AddNode(rack, 0);
    }
    Share();
  }
  NodeView& AddNode(const std::string& rack, int ordinal, const std::string& state = "normal") {
    NodeView node;
    node.name = "demo-" + rack + "-" + std::to_string(ordinal);
    node.rack = rack;
    node.ordinal = ordinal;
    node.expected = node.pod_exists = node.pod_ready = node.volume_bound = true;
    node.pod_uid = "pod-" + node.name;
    node.volume_uid = "volume-" + node.name;
    node.volume_cluster_id = kOwnId;
    node.pod_address = "10.0.0.1";
    node.hints = 0;
    node.identity = admin::Identity{"id-" + node.name, state.empty() ? "" : kOwnId, 1, "normal", state.empty()};
    if (!state.empty()) {
      admin::Member member;
      member.id = node.identity->node_id;
      member.state = state;
      ring.members.push_back(member);
    }
    observed.nodes.push_back(node);
    return observed.nodes.back();
  }
  // All members of the ring report it.
  void Share() {
    for (NodeView& node : observed.nodes) {
      if (node.identity && !node.identity->cluster_id.empty()) node.topology = ring;
    }
  }
  void SetState(const std::string& node, const std::string& state) {
    for (admin::Member& member : ring.members) {
      if (member.id == "id-" + node) member.state = state;
    }
    Share();
  }
  NodeView& Node(const std::string& name) { return *std::ranges::find(observed.nodes, name, &NodeView::name); }
  void Silence(const std::string& node) { Node(node).identity.reset(), Node(node).topology.reset(); }
  // Without the leaving node this one owns a third more partitions. Sizes in MiB.
  void TakesOver(const std::string& node, uint64_t data, uint64_t free) {
    admin::Plan::Member member;
    member.id = "id-" + node;
    member.name = node;
    member.partitions_before = 48, member.partitions_after = 64;
    observed.plan_without->members.push_back(member);
    Node(node).disk = admin::Disk{1000 << 20, free << 20, 100 << 20, data << 20, false};
  }
  // A fourth node, in rack a, during `step` of an operation.
  void InOperation(Operation::Type type, Operation::Step step, const std::string& state) {
    observed.racks[0].replicas = 2;
    AddNode("a", 1, state);
    if (state == "leaving") ring.pending_owners = {"id-demo-b-0"};
    Share();
    status.operation =
        Operation{"op", type, step, "a", "demo-a-1", "id-demo-a-1", "pod-demo-a-1", "volume-demo-a-1", 5, "t", ""};
    spec.replicas = type == Operation::Type::kScaleUp ? 4 : 3;
  }
  std::string Next() const { return ToString(Plan(spec, status, observed)); }
};

// One row of a table test: a scene and the planner's next action.
template <class Scene>
struct PlanRow {
  const char* what;
  std::function<void(Scene&)> arrange;
  const char* expected;  // Prefix of the action.
};

template <class Scene>
void CheckPlans(const std::vector<PlanRow<Scene>>& table) {
  for (const PlanRow<Scene>& row : table) {
    Scene scene;
    row.arrange(scene);
    EXPECT_THAT(scene.Next(), ::testing::StartsWith(row.expected)) << row.what;
  }
}

}  // namespace dynamo::op

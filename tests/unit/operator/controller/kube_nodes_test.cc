// State of the Kubernetes nodes that volumes are bound to. A missing response never means that a
// node is gone.
#include "operator/controller/kube_nodes.h"

#include <gtest/gtest.h>

#include <map>

#include "tests/lib/kube/fake_api_server.h"
#include "tests/lib/kube/manual_clock.h"

namespace dynamo::op {
namespace {

using kube::Object;
namespace json = kube::json;
using KubeNodeState = KubeNodeView::State;

constexpr char kKubeNodes[] = "/api/v1/nodes";

Object TermOf(const char* key, json::array values, const char* how = "In") {
  return {{"matchExpressions", json::array{Object{{"key", key}, {"operator", how}, {"values", std::move(values)}}}}};
}
Object VolumeOf(json::array terms) {
  return {{"spec", {{"nodeAffinity", {{"required", {{"nodeSelectorTerms", std::move(terms)}}}}}}}};
}

TEST(KubeNodeOf, IsTheOnlyNodeThatCanMountTheVolume) {
  const char* host = "kubernetes.io/hostname";
  EXPECT_EQ(KubeNodeOf(VolumeOf({TermOf(host, {"m1"})})), "m1");
  EXPECT_EQ(KubeNodeOf(VolumeOf({TermOf(host, {"m1"}), TermOf(host, {"m1"})})), "m1");
  EXPECT_EQ(KubeNodeOf(VolumeOf({TermOf(host, {"m1", "m2"})})), "") << "several nodes";
  EXPECT_EQ(KubeNodeOf(VolumeOf({TermOf(host, {"m1"}), TermOf("zone", {"z"})})), "") << "any node of the zone";
  EXPECT_EQ(KubeNodeOf(VolumeOf({TermOf(host, {"m1"}, "NotIn")})), "");
  EXPECT_EQ(KubeNodeOf(VolumeOf({TermOf("topology.kubernetes.io/zone", {"z1"})})), "") << "a network volume";
  EXPECT_EQ(KubeNodeOf(VolumeOf({TermOf("topology.topolvm.io/node", {"m1"})})), "topology.topolvm.io/node=m1");
  EXPECT_EQ(KubeNodeOf(VolumeOf({TermOf("openebs.io/nodename", {"m1"})})), "openebs.io/nodename=m1");
  EXPECT_EQ(KubeNodeOf({{"spec", Object{}}}), "");
}

ClusterStatus WithRing() {
  ClusterStatus status;
  status.ring_epoch = 1;
  return status;
}

class KubeNodesTest : public ::testing::Test {
 protected:
  KubeNodesTest() { client_ = *kube::RestClient::Make(api_.config(), &clock_, nullptr, {}); }
  void AddKubeNode(const std::string& name, const std::string& hostname, const char* ready, const char* id = "") {
    api_.Do("POST", kKubeNodes,
            {{"metadata", {{"name", name}, {"labels", {{"kubernetes.io/hostname", hostname}}}}},
             {"status",
              {{"nodeInfo", {{"machineID", id}}},
               {"conditions",
                json::array{
                    Object{{"type", "Ready"}, {"status", ready}, {"lastTransitionTime", "2026-01-02T03:04:05Z"}}}}}}});
  }
  kube::LiveReader reader() { return kube::LiveReader(client_.get()); }

  testing::FakeApiServer api_;
  testing::ManualClock clock_;
  std::unique_ptr<kube::RestClient> client_;
};

TEST_F(KubeNodesTest, AreReadyNotReadyOrGoneByHostname) {
  AddKubeNode("ip-10-0-0-1", "m1", "True");
  AddKubeNode("ip-10-0-0-2", "m2", "Unknown");
  AddKubeNode("ip-10-0-0-3", "m3", "False");
  EXPECT_EQ(FindKubeNode(reader(), "m1")->state, KubeNodeState::kReady);
  EXPECT_EQ(FindKubeNode(reader(), "m2")->state, KubeNodeState::kNotReady);
  EXPECT_EQ(FindKubeNode(reader(), "m2")->unavailable_since, *kube::ParseTime("2026-01-02T03:04:05Z"));
  EXPECT_EQ(FindKubeNode(reader(), "m3")->state, KubeNodeState::kNotReady);
  EXPECT_EQ(FindKubeNode(reader(), "ip-10-0-0-1")->state, KubeNodeState::kGone) << "found by label, not by name";
  EXPECT_EQ(FindKubeNode(reader(), "m4")->state, KubeNodeState::kGone);
}

TEST_F(KubeNodesTest, DifferIfBothMachineIdsAreKnownAndDiffer) {
  AddKubeNode("n1", "m1", "True", "id-1");
  AddKubeNode("n2", "m2", "True");
  const Object pod{{"spec", {{"nodeName", "n1"}}}};
  for (const auto& [id, there] : std::map<std::string, bool>{{"", true}, {"id-1", true}, {"id-2", false}}) {
    EXPECT_EQ(FindKubeNode(reader(), "m1", id)->state, there ? KubeNodeState::kReady : KubeNodeState::kGone) << id;
    EXPECT_EQ(*RunsOnKubeNode(reader(), pod, id), there) << id;
  }
  EXPECT_EQ(FindKubeNode(reader(), "m2", "id-1")->state, KubeNodeState::kReady);
}

TEST_F(KubeNodesTest, AreFoundByTheLabelOfTheVolumesDriver) {
  AddKubeNode("n1", "m1", "True", "id-1");
  const auto state = [this](const std::string& value, const std::string& id = "") {
    return FindKubeNode(reader(), "topology.topolvm.io/node=" + value, id)->state;
  };
  EXPECT_EQ(state("x1"), KubeNodeState::kGone);
  EXPECT_EQ(state("n1"), KubeNodeState::kReady) << "back without the label";
  EXPECT_EQ(state("x1", "id-1"), KubeNodeState::kReady) << "same machine ID under another name";
  api_.Do("PATCH", std::string(kKubeNodes) + "/n1", {{"metadata", {{"labels", {{"topology.topolvm.io/node", "x1"}}}}}});
  EXPECT_EQ(state("x1"), KubeNodeState::kReady);
  EXPECT_EQ(state("x1", "id-2"), KubeNodeState::kGone) << "another node has its name";
}

TEST_F(KubeNodesTest, AreUnknownIfApiServerFails) {
  api_.set_intercept([](const testing::FakeRequest&) { return testing::FakeReply{500, "", {}}; });
  EXPECT_FALSE(FindKubeNode(reader(), "m1"));
  Observed observed;
  observed.nodes.emplace_back().expected = true;
  observed.nodes[0].volume_name = "v";
  EXPECT_FALSE(ReadKubeNodes(reader(), {}, WithRing(), &observed));
  EXPECT_EQ(observed.nodes[0].kube_node.state, KubeNodeState::kUnknown);
}

TEST_F(KubeNodesTest, AreReadForUnresponsiveNodesAndOtherwiseOnlyById) {
  AddKubeNode("n1", "m2", "True", "id-1");
  Observed observed;
  for (int i = 0; i < 4; ++i) observed.nodes.emplace_back().expected = true, observed.nodes.back().volume_name = "v";
  observed.nodes[1].identity.emplace();
  observed.nodes[1].pod_kube_node = "n1";
  observed.nodes[2].expected = false;
  observed.nodes[3].volume_name.clear();
  Object volume = VolumeOf({TermOf("kubernetes.io/hostname", {"m1"})});
  volume["metadata"] = Object{{"name", "v"}};
  api_.Do("POST", "/api/v1/persistentvolumes", volume);
  ASSERT_TRUE(ReadKubeNodes(reader(), {}, WithRing(), &observed));
  EXPECT_EQ(observed.nodes[0].kube_node.state, KubeNodeState::kGone);
  for (size_t i = 1; i < 4; ++i) EXPECT_EQ(observed.nodes[i].kube_node.name, "") << i;
  EXPECT_EQ(observed.nodes[1].kube_node.id, "id-1");
}

TEST_F(KubeNodesTest, AreUnknownForDeletedVolume) {
  Observed observed;
  observed.nodes.emplace_back().expected = true;
  observed.nodes[0].volume_name = "v";
  ASSERT_TRUE(ReadKubeNodes(reader(), {}, WithRing(), &observed));
  EXPECT_EQ(observed.nodes[0].kube_node.state, KubeNodeState::kUnknown);
}

TEST_F(KubeNodesTest, RunPodIfTheyExistInAnyState) {
  AddKubeNode("n1", "m1", "Unknown");
  EXPECT_TRUE(*RunsOnKubeNode(reader(), {{"spec", {{"nodeName", "n1"}}}}));
  EXPECT_FALSE(*RunsOnKubeNode(reader(), {{"spec", {{"nodeName", "n2"}}}}));
  EXPECT_FALSE(*RunsOnKubeNode(reader(), {{"spec", Object{}}})) << "not scheduled";
}

}  // namespace
}  // namespace dynamo::op

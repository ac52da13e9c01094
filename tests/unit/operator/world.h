// Simulates a Kubernetes cluster with its StatefulSets, pods and volumes, and nodes with an admin
// API. API requests are served by the thread of the fake API server.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/admin/types.h"
#include "operator/controller/cluster_reconciler.h"
#include "operator/controller/user_reconciler.h"
#include "tests/lib/kube/fake_api_server.h"
#include "tests/lib/kube/manual_clock.h"

namespace dynamo::op {

inline constexpr char kClaimsPath[] = "/api/v1/namespaces/shop/persistentvolumeclaims";

// State of the simulated cluster.
class WorldMemory {
 protected:
  struct Volume {
    std::string node_id, cluster_id, kube_node;
    bool empty = true;
  };
  // Files that a running node has read: its certificate, and the authorities that it trusts.
  struct Directory {
    std::string pod_uid, certificate, authorities;
  };

  std::map<std::string, Volume> volumes_;      // By UID of the claim.
  std::map<std::string, std::string> claims_;  // Last claim UID by pod name.
  std::set<std::string> nodes_, silent_;       // Running pods, and those among them that do not respond.
  std::set<std::string> off_;                  // Kubernetes nodes that are powered off.
  std::map<std::string, std::string> pods_;    // Last pod UID by pod name.
  std::set<std::string> broken_;               // Pods that cannot start, because their image is "broken".
  std::map<std::string, bool> repairs_;        // By ID; true: completed.
  std::string cut_off_, rolled_back_;
  std::map<std::string, TimePoint> started_;                 // By pod.
  admin::UnsecuredClients unsecured_;                        // What each node reports, but for its own age.
  std::vector<std::pair<std::string, std::string>> places_;  // Machine and zone for the next volumes.
  std::map<std::string, std::vector<std::string>> unreached_;
  std::optional<admin::Topology> ring_;
  std::vector<std::string> violations_, log_;
  std::map<std::string, int64_t> replicas_;                // Last seen size of each StatefulSet.
  std::map<std::string, Directory> directories_;           // By pod.
  std::set<std::pair<std::string, std::string>> trusted_;  // Authorities, each with a certificate that it signed.
  bool kubelets_slow_ = false, issuer_ready_ = true, issuer_lasts_longer_ = false;
  std::string issuer_certificate_, issuer_key_;  // Of cert-manager's issuer.
  bool slow_ = false, stopped_ = false, volumes_slow_ = false, stiff_ = false;
  std::map<std::string, std::string> grown_under_;  // By claim: the pod during which its volume was expanded.
  std::optional<uint32_t> ready_without_;
  admin::Disk disk_{uint64_t{10} << 30, uint64_t{9} << 30, 96 << 20, 300 << 20, false};  // The same for every node.
  int refused_ = 0, pods_made_ = 0;
  int writes_ = 0, writes_left_ = -1, rings_formed_ = 0, ids_ = 0, ring_changes_ = 0;
};

class World : private WorldMemory {
 public:
  World();
  // A copy of `other` with a newly started operator.
  World(const World& other);
  ~World();

  // Writes the resource: `spec` merged over that of an insecure cluster in three racks.
  void Apply(const kube::Object& spec);
  void ScaleTo(int replicas) { Apply({{"replicas", replicas}}); }
  kube::Object Cluster();

  // Runs Kubernetes and the nodes for one step.
  void Act();
  // Restarts the operator. `image`: image of its own release.
  void StartOperator(ClusterReconciler::Planner planner = Plan, const std::string& image = "dynamo");
  // Runs reconciliations and the simulation until the cluster is Ready; false: it never was.
  bool RunUntilReady(int turns = 60) { return RunUntilTrue("Ready", turns); }
  // The same for another condition.
  bool RunUntilTrue(const char* type, int turns = 60);
  void Pass();
  void PassWithoutUsers();                               // Their reconciler is late.
  void Disturb() { reconciler_->Disturb("shop/demo"); }  // As informers do when an object changes.
  // The same if no object has changed since, as far as the API server has said.
  void PassUndisturbed();
  // Runs this number of reconciliations and simulation steps.
  void Turn(int times);
  // The condition in the status; empty if it is not set.
  kube::Condition GetCondition(const char* type);

  // Stops the operator after this number of further writes: all later requests fail.
  void StopAfterWrites(int writes);
  bool stopped();
  int writes();
  int refused() { return refused_; }      // Requests without the token that a node asks for.
  int pods_made() { return pods_made_; }  // More than there are: some were restarted.
  // Makes of objects and status what the operator of release b8be63f6 would have left in this state.
  void BecomeOfOlderOperator();
  int ring_changes() { return ring_changes_; }  // In which nodes joined or left.

  // Log lines at level warn and above.
  std::vector<std::string> log_lines();
  // Violations of the simulation's rules.
  std::vector<std::string> violations();
  // The state that a restart must not change: objects, ring, volumes, and no running operation.
  std::string EndState();
  // Such as "Create/Form"; empty: no operation.
  std::string OperationStep();
  std::string StateOf(const std::string& pod);  // State of the member in the ring; empty: no member.
  void FillVolume(const std::string& pod);      // Puts data of no cluster on the volume.
  void set_node_silent(const std::string& pod, bool silent);
  void set_unreached(const std::string& pod, std::vector<std::string> pods) { unreached_[pod] = std::move(pods); }
  // The pods whose names begin so are cut off from the others; empty: none is.
  void set_cut_off(const std::string& prefix) { cut_off_ = prefix; }
  void set_rolled_back(const std::string& pod) { rolled_back_ = pod; }
  void LoseVolume(const std::string& pod);  // Deletes the claim and the pod; both are recreated.
  void PowerOff(const std::string& pod);    // Powers off the Kubernetes node; its disk is kept.
  void PowerOn(const std::string& pod);
  void RemoveKubeNode(const std::string& pod);  // Removes the Kubernetes node and its disk for good.
  void RenewKubeNode(const std::string& pod);   // The same, but a new Kubernetes node of the same name follows at once.
  std::string NodeIdAt(const std::string& pod);
  std::string VolumeAt(const std::string& pod);  // UID of the claim; empty: there is none.
  std::string KubeNodeAt(const std::string& pod);
  int EventsOf(const std::string& reason);
  std::string ImageAt(const std::string& pod);
  std::string PodUidAt(const std::string& pod);
  std::string VolumeSizeAt(const std::string& pod);  // Capacity of the volume.
  // Running nodes read changed certificates one after the other; slow: none does.
  void set_kubelets_slow(bool slow);
  std::string SecretText(const std::string& name, const std::string& field);
  void InstallPrometheusOperator();  // Adds its resources to the API server.
  void InstallCertManager();         // Adds its resource, and issues requested certificates from then on.
  void set_issuer_ready(bool ready);
  void set_issuer_lasts_longer(bool longer);  // Longer than the operator's authority.
  void AllowExpansion(bool allow);            // In the storage class.
  void set_volumes_slow(bool slow);           // No volume is expanded.
  // File systems are expanded only when their pods start.
  void set_file_systems_stiff(bool stiff);
  void set_nodes_slow(bool slow);  // Joins and leaves do not complete.
  // The weakest partition has this number of three ready owners without the nodes in question, and one more with them.
  void set_ready_without(uint32_t owners);
  void set_disk(const admin::Disk& disk);  // The same for every node.

  void set_unsecured_clients(admin::UnsecuredClients clients) { unsecured_ = std::move(clients); }
  // The next volumes are made on these machines, each with its zone, in turn. Later ones get a machine each.
  void set_places(std::vector<std::pair<std::string, std::string>> places) { places_ = std::move(places); }
  std::string RingZoneAt(const std::string& pod);
  // Deletes the resource, and all that Kubernetes would delete with it.
  void DeleteCluster();

  testing::FakeApiServer api;
  testing::ManualClock clock;
  Metrics metrics;

 private:
  void Connect();
  void ActSet(const kube::Object& set);
  void MakePlace(const kube::Object& set, const std::string& name);
  void OnWrite(const testing::FakeRequest& request);
  void CheckWrite(const testing::FakeRequest& request);
  admin::Member* MemberOf(const std::string& node_id);
  // GET and PUT requests to the admin API.
  admin::Client::Reply AnswerNode(const std::string& pod, const std::string& method, const std::string& path,
                                  const std::string& body);
  admin::Client::Reply UnsecuredClientsAt(const std::string& pod);
  admin::Client::Reply Operate(const std::string& pod, const kube::Object& request);
  void Change(const std::string& type, const std::string& node_id);
  Volume* VolumeOf(const std::string& node_id);
  void CountWrite();
  // All pods of a rack are stopped together, and the ring does not change.
  bool GoesToSleep(const std::string& set);
  void ActCertificates();
  void CheckCertificates();
  void ActCertManager();
  std::string StatisticsOf(const std::string& pod);
  void ActVolumes();
  void GrowTo(const kube::Object& claim, const std::string& size);
  void CheckOrphaned(const testing::FakeRequest& request, const std::string& set);
  void CheckRemovedClaim(const std::string& pod);
  void CheckStoppedPod(const std::string& pod);
  void MakeClaim(const kube::Object& set, const std::string& pod);
  void AddKubeNode(const std::string& name, const std::string& id);
  bool IsOff(const std::string& pod);
  bool IsBroken(const std::string& pod);
  bool AsksForToken(const std::string& pod);
  void WritePodStatus(const kube::Object& pod, bool serves);
  int64_t UpdatedOf(const kube::Object& set);
  bool Lives(const std::string& node_id);
  std::string PodOf(const std::string& node_id);
  // `without`: IDs, separated by commas.
  admin::Safety SafetyNow(const std::string& asked, const std::string& without);
  // The plan for leaving nodes: all others take over a third more.
  admin::Plan PlanNow(const std::string& body);
  admin::Members MembersNow(const std::string& asked);
  admin::Client::Reply OperateReplacement(const kube::Object& request);
  admin::Client::Reply Replace(const std::string& lost, const std::string& with);
  admin::Client::Reply Forget(const std::string& lost);
  admin::Client::Reply Repair(const std::string& id);

  std::unique_ptr<kube::RestClient> client_;
  std::unique_ptr<kube::EventRecorder> events_;
  std::unique_ptr<ClusterReconciler> reconciler_;
  std::unique_ptr<UserReconciler> user_reconciler_;
};

// The topology as a node reports it.
admin::Repair RepairOf(const std::string& id, bool done);

}  // namespace dynamo::op

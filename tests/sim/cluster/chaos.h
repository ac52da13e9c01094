// Faults, drawn from the seed, while clients work; and the end of all faults.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster/administrators.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/plan.h"

namespace dynamo::sim {

class Chaos {
 public:
  // `report` gets the violations that administrators notice.
  Chaos(SimCluster* cluster, ChaosPlan plan, std::function<void(const std::string&)> say,
        std::function<void(oracle::Violation)> report = nullptr);

  // From now on faults come and go as events of the world. A node that stops by itself, or fails to start, is soon
  // started again, as by a kubelet.
  void Start();
  // One fault, now.
  void Strike(FaultKind kind);
  // Ends all faults: all nodes run, the network is whole and quiet, disks work, clocks are right. Flipped bits are
  // restored: half of the seeds have no anti-entropy, without which such a replica is not repaired. The contents of
  // lost disks stay lost.
  void Heal();
  // After Heal: all changes of the members are decided, and no member is lost.
  bool changes_ended() const { return administrators_.idle(); }

  // All faults so far, also those of disks, messages and clients.
  const FaultCounts& counts();
  // Ordinals of the faults that were not left out, in order.
  const std::vector<uint64_t>& struck() const { return struck_; }
  // Rare faults have ordinals above this.
  static constexpr uint64_t kRareOrdinals = 1'000'000;

 private:
  void Next();
  void NextChangeOfN();
  void NextRare();
  void Restart(size_t index);
  void Supervise();
  // A random node, or nullopt if that node is down.
  std::optional<size_t> DrawRunning();
  // A random disk that may be damaged: one that is damaged already, or another within the budget. nullopt while
  // members change or a lost member waits for its replacement.
  std::optional<size_t> DrawDiskToHurt();
  bool MayHurt(size_t index);
  void StartAfter(Duration down, size_t index);
  // Runs `end` after `length`, unless a newer fault of that kind has struck the node (or the network) meanwhile.
  void EndAfter(FaultKind kind, size_t index, Duration length, std::function<void()> end);

  // ---- chaos_process.cc
  void Crash();
  void RestartLoop();
  void RestartAgain(size_t index, std::vector<Duration> ups);
  void Pause();
  void SlowNode();
  void StepClock(FaultKind kind);
  void DriftClock();
  void SetWrongYear();
  void LosePower();

  // ---- chaos_network.cc
  void Cut(FaultKind kind);
  void CutSides(bool one_way, size_t bridge);
  void CutPairs();
  void HalfOpen();
  void Clog();
  void Noise();
  void Move();

  // ---- chaos_disk.cc
  void ReadErrors();
  void SyncError();
  void FillDisk();
  void SlowDisk();
  void StallDisk();
  void FlipBit();
  void Rot();
  void LeaveLittleSpace();
  void Wipe();
  void RollBack();
  void WipeNow(size_t index);
  void SwapDisks();

  // ---- chaos_members.cc
  void ChangeRing(FaultKind kind);
  void ReplaceMember();

  void After(Duration delay, std::function<void()> work);
  Duration Length(Duration max);
  void Say(const std::string& line);

  SimCluster* cluster_;
  ChaosPlan plan_;
  std::function<void(const std::string&)> say_;
  Rng rng_;               // For the current fault; each fault has its own stream.
  Rng rngs_;              // Makes the streams of faults.
  Rng n_rng_;             // For changes of N.
  Rng rare_rng_;          // For rare faults.
  uint64_t ordinal_ = 0;  // Of the latest fault.
  std::vector<uint64_t> struck_;
  std::vector<FaultKind> kinds_, rare_kinds_;  // Kinds that strike one by one.
  uint64_t rare_ordinal_ = kRareOrdinals;
  NetworkConfig calm_;
  Administrators administrators_;
  std::map<std::pair<FaultKind, size_t>, uint64_t> newest_;  // The latest fault that still lasts, by kind and node.
  bool over_ = false;
};

}  // namespace dynamo::sim

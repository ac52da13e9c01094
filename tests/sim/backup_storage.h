// Storage for backups that all nodes of a simulated cluster share.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/env/async/scope.h"
#include "node/env/backup_storage.h"
#include "tests/sim/world.h"

namespace dynamo::sim {

// The files, and their faults; outlives all processes.
class SimBackupFolders {
 public:
  explicit SimBackupFolders(SimWorld* world) : rng_(world->MakeRng("backup storage")) {}

  using Files = std::map<std::string, Bytes>;
  // Tests may read and damage them.
  Files& files(const std::string& url) { return folders_[url]; }

  // The process has a folder of its own instead, as if the shared one were not mounted.
  void Unmount(ProcessId process) { unmounted_.insert(process); }
  Files& SeenBy(ProcessId process, const std::string& url) {
    return unmounted_.contains(process) ? folders_[url + "/" + std::to_string(process)] : folders_[url];
  }

  // Share of the calls that fail before their effect, and of the others that fail after it.
  void SetFailures(double rate) { failures_ = rate; }
  // A full storage refuses every Put.
  void SetFull(bool full) { full_ = full; }
  bool full() const { return full_; }
  // Of each call, there and back.
  void SetLatency(Duration min, Duration max) { latency_min_ = min, latency_max_ = max; }

  // For each Put by itself. 0: unlimited.
  void SetBytesPerSecond(uint64_t bytes) { bytes_per_second_ = bytes; }
  Duration TimeToSend(uint64_t bytes) const {
    return Duration(bytes_per_second_ == 0 ? 0 : bytes * 1'000'000 / bytes_per_second_);
  }

  Duration DrawLatency() { return Duration(rng_.Between(latency_min_.count(), latency_max_.count())); }
  bool DrawFailure() { return rng_.Chance(failures_); }

 private:
  Rng rng_;
  uint64_t bytes_per_second_ = 0;
  std::map<std::string, Files> folders_;  // By URL; std::map keeps references valid.
  std::set<ProcessId> unmounted_;
  double failures_ = 0;
  bool full_ = false;
  Duration latency_min_{200}, latency_max_{50'000};
};

// The port of one shard. Any URL of the known kinds is a folder, empty at first.
class SimBackupStorages : public BackupStorages {
 public:
  SimBackupStorages(SimWorld* world, ProcessId process, Scope* scope, SimBackupFolders* folders)
      : world_(world), process_(process), scope_(scope), folders_(folders) {}

  Result<std::shared_ptr<BackupStorage>> OpenOnTerms(const std::string& url, const StorageTerms& terms) override;

 private:
  SimWorld* world_;
  ProcessId process_;
  Scope* scope_;
  SimBackupFolders* folders_;
};

}  // namespace dynamo::sim

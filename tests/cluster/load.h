// Client threads that read, write and delete over HTTP, and record everything for the oracle.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/rng.h"
#include "tests/cluster/store_client.h"
#include "tests/oracle/history.h"

namespace dynamo::cluster {

struct LoadCounts {
  uint64_t reads_ok = 0, reads_failed = 0;
  uint64_t puts_ok = 0, puts_failed = 0, puts_unknown = 0;
  uint64_t refused = 0;  // Refused connections; each request was retried once on another node.
  uint64_t retried = 0;  // Operations that were repeated after a failure.
  uint64_t reads() const { return reads_ok + reads_failed; }
  uint64_t puts() const { return puts_ok + puts_failed + puts_unknown; }
};

struct LoadSettings {
  int clients = 5;
  uint64_t seed = 1;
  // All clients use the same few keys for a while, then others, so that the history of each key stays short.
  uint64_t keys_at_once = 16;
  uint64_t turns_per_key = 24;              // On average; a turn is a write, usually after a read.
  std::chrono::milliseconds think_time{0};  // Pause of a client between two turns.
  // Whether clients repeat an operation once if it fails or its result is unknown, as applications do. Only the last
  // result counts. For the oracle, a repeated write is a new write.
  bool retries = false;
  // The setting reap-age-min-ms of the nodes.
  std::chrono::milliseconds reap_age_min = std::chrono::hours(1);
  ClientSettings client = {};
};

class Load {
 public:
  // `nodes`: the HTTP ports of the nodes, as HOST:PORT.
  Load(std::vector<std::string> nodes, LoadSettings settings);
  ~Load();

  void Start();
  // Stops the clients after their current operations.
  void Stop();
  // Sets the nodes for the reads below. Call it after Stop.
  void AskFromNowOn(std::vector<std::string> nodes) { nodes_ = std::move(nodes); }

  // Reads every key with R = N from `observers` nodes and records these as final reads. Returns the number of
  // failed reads.
  uint64_t ReadAll(size_t observers);
  // Reads every key once with R = N, without recording it, so that read repair restores lost replicas. Returns the
  // number of failed reads.
  uint64_t RepairAll();
  // The number of keys for which reads with R = 1 differ between nodes, which usually means that replicas differ.
  // These reads seldom repair a replica.
  uint64_t CountDiffering();

  // Can be called while the load runs.
  LoadCounts counts();
  // Waits for `more` writes; false: timeout after a minute.
  bool AwaitWrites(uint64_t more);
  size_t keys();
  // Call it after Stop.
  const oracle::History& history() const { return history_; }

 private:
  using Visit = std::function<void(StoreClient& client, const std::string& key)>;

  void Run(int id);
  std::string NextKey(Rng& rng);
  void ReadThenWrite(StoreClient& client, int id, const std::string& key);
  std::optional<Reading> Read(StoreClient& client, int id, const std::string& key, bool is_retry);
  struct Intent {
    const std::string& key;
    const oracle::Context& context;
    const std::string& token;  // The causal context from the store.
    bool erase;
  };
  void Write(StoreClient& client, int id, const Intent& intent);
  // Returns whether the write was acknowledged.
  bool Attempt(StoreClient& client, int id, const Intent& intent, bool is_retry);
  // Calls the function for every key used so far, from several threads.
  void ForEachKey(const Visit& visit);

  std::vector<std::string> nodes_;
  const LoadSettings settings_;
  std::atomic<bool> stopping_{false};
  std::vector<std::thread> threads_;

  std::mutex mutex_;  // Guards the members below.
  oracle::History history_;
  LoadCounts counts_;
  std::map<std::string, std::chrono::steady_clock::time_point> used_keys_;  // With the time of first use.
  uint64_t turns_ = 0;
};

// Prints the results of a stopped load. Fails the test unless 99.9 % of the reads and of the writes succeeded.
void ExpectHardlyAFailure(Load& load);

// Reads all keys of a stopped load. Fails the test for each failed read and each lost acknowledged write.
void ExpectNothingLost(Load& load);

}  // namespace dynamo::cluster

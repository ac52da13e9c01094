// Requests and responses of the admin API, shared by the node, dynamoctl and the operator.
// Visit(v) calls v("name", field) for each field, by its name in JSON, to write as well as to read it (json.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace dynamo::admin {

// GET /identity
struct Identity {
  std::string node_id;
  std::string cluster_id;  // Empty until a cluster is created.
  uint64_t boot_number = 0;
  // "empty", "normal", "starting", "leaving", "removed", "rolled back", "damaged", "storage failed" or "wrong clock".
  std::string state;
  bool empty_volume = true;
  std::vector<std::string> unreached = {};  // Names of the members that other nodes reach, but this node does not.

  void Visit(auto& v) {
    v("nodeID", node_id), v("clusterID", cluster_id), v("bootNumber", boot_number), v("state", state);
    v("emptyVolume", empty_volume), v("unreached", unreached);
  }
};

struct Member {
  std::string id, name, zone;
  uint32_t capacity = 1;
  std::string state;     // "normal", "joining", ...; empty: the node is not in the topology.
  std::string liveness;  // As seen by the responding node: "alive", "suspect", "dead", "unknown".
  uint32_t tokens = 0;
  std::string peer_address, http_address, pb_address, admin_address;
  std::string version;
  uint64_t incarnation = 0;

  void Visit(auto& v) {
    v("id", id), v("name", name), v("zone", zone), v("capacity", capacity), v("state", state);
    v("liveness", liveness), v("tokens", tokens), v("peerAddress", peer_address);
    v("httpAddress", http_address), v("pbAddress", pb_address), v("adminAddress", admin_address);
    v("version", version), v("incarnation", incarnation);
  }
};

// GET /members
struct Members {
  std::string node_id;  // The responding node.
  std::vector<Member> members;

  void Visit(auto& v) { v("nodeID", node_id), v("members", members); }
};

// Data that an administrator declared permanently lost.
struct Loss {
  std::string kind;  // "forced-topology" or "accepted-loss".
  uint64_t generation = 0, epoch = 0;
  std::string operation_id, by;
  uint64_t at_ms = 0;  // Milliseconds since 1970, by the clock of the node that received the command.
  std::vector<std::string> nodes;
  std::vector<uint32_t> partitions;

  void Visit(auto& v) {
    v("kind", kind), v("generation", generation), v("epoch", epoch), v("operationID", operation_id);
    v("by", by), v("atMs", at_ms), v("nodes", nodes), v("partitions", partitions);
  }
};

// GET /topology
struct Topology {
  std::string cluster_id;
  uint64_t generation = 0, epoch = 0;
  uint32_t partitions = 0;
  std::string hash;
  std::vector<std::string> voters;
  std::vector<Member> members;      // Without liveness and addresses.
  std::vector<std::string> owners;  // Node id of each token, in ring order.
  // The owners after the running change of the members; empty if there is none.
  std::vector<std::string> pending_owners;
  std::vector<uint32_t> moved_partitions;  // Those that have their pending owners already.
  std::string change;                      // Description of the running change, also while a member is leaving.
  std::string change_id;                   // Operation id of the change; empty if there is none or it is unknown.
  uint32_t moved = 0, to_move = 0;         // Numbers of partitions.
  bool cancelling = false;                 // The change was cancelled, and partitions move back.
  struct Type {
    std::string name, policy, durability;
    uint32_t n_val = 3;
    uint32_t n_next = 0;                       // The new N during a change; 0: no change.
    std::optional<std::string> datatype = {};  // "counter", "set" or "gset"; none: the type holds objects.
    uint32_t n_wanted = 0;                     // The N to which it grows as members join; 0: it has its N.

    void Visit(auto& v) {
      v("name", name), v("policy", policy), v("durability", durability), v("nVal", n_val);
      v("nNext", n_next), v("nWanted", n_wanted), v("datatype", datatype);
    }
  };
  std::vector<Type> types;
  std::vector<Loss> losses;              // Oldest first.
  std::optional<std::string> site = {};  // None: the cluster is no site.

  void Visit(auto& v) {
    v("clusterID", cluster_id), v("generation", generation), v("epoch", epoch), v("partitions", partitions);
    v("hash", hash), v("voters", voters), v("members", members), v("owners", owners), v("types", types);
    v("pendingOwners", pending_owners), v("movedPartitions", moved_partitions), v("change", change),
        v("changeID", change_id), v("moved", moved);
    v("toMove", to_move), v("losses", losses), v("cancelling", cancelling), v("site", site);
  }
};

// GET /hints
struct Hints {
  struct Owner {
    std::string node_id;
    uint64_t hints = 0, bytes = 0;

    void Visit(auto& v) { v("nodeID", node_id), v("hints", hints), v("bytes", bytes); }
  };
  uint64_t total = 0;
  std::vector<Owner> owners;

  void Visit(auto& v) { v("total", total), v("owners", owners); }
};

// GET /disk
struct Disk {
  uint64_t capacity_bytes = 0, free_bytes = 0;  // Of the file system with the data directory.
  uint64_t reserve_bytes = 0;  // With less free space, the node rejects writes until twice as much is free.
  uint64_t data_bytes = 0;     // Size of the node's tables.
  bool read_only = false;

  void Visit(auto& v) {
    v("capacityBytes", capacity_bytes), v("freeBytes", free_bytes), v("reserveBytes", reserve_bytes);
    v("dataBytes", data_bytes), v("readOnly", read_only);
  }
};

// GET /figures?since=MS: what the node does now, and did in each interval of the last hour that ended after `since`
struct Statistics {
  std::string node_id;
  std::string state;  // As in Identity.
  uint32_t cores = 0;
  uint64_t memory_bytes = 0;
  Disk disk;
  Hints hints;
  // The lists have one number for each interval, oldest first.
  uint32_t interval_ms = 0;
  std::vector<uint64_t> at_ms;         // When it ended, since 1970, by the node's clock.
  std::vector<uint32_t> processor_ms;  // Processor time that the node used.
  std::vector<uint64_t> hints_stored;  // At its end.
  std::vector<uint32_t> shed;          // Requests that were refused because of overload.
  // Requests of clients that this node coordinated.
  struct Operation {
    std::string name;                                   // "get", "put" or "delete".
    std::vector<uint32_t> requests, failed;             // Failed: by the store, not by a mistake of the client.
    std::vector<uint32_t> median_us, percentile_99_us;  // Latencies; 0: no requests.

    void Visit(auto& v) {
      v("name", name), v("requests", requests), v("failed", failed);
      v("medianUs", median_us), v("percentile99Us", percentile_99_us);
    }
  };
  std::vector<Operation> operations;

  void Visit(auto& v) {
    v("nodeID", node_id), v("state", state), v("cores", cores), v("memoryBytes", memory_bytes), v("disk", disk);
    v("hints", hints), v("intervalMs", interval_ms), v("atMs", at_ms), v("processorMs", processor_ms);
    v("hintsStored", hints_stored), v("shed", shed), v("operations", operations);
  }
};

// GET /locate?type=T&bucket=B&key=K
struct Location {
  std::string position;
  uint32_t partition = 0;
  uint32_t n_val = 0;
  struct Step {
    uint32_t partition = 0;
    std::string node_id, name, zone;
    std::string role;  // "owner", "fallback", "skipped: same node", "skipped: same zone".

    void Visit(auto& v) {
      v("partition", partition), v("nodeID", node_id), v("name", name), v("zone", zone), v("role", role);
    }
  };
  std::vector<Step> walk;
  struct Holder {
    std::string node_id, name;
    bool reachable = false, has_object = false, hint = false;
    std::string digest;
    uint32_t siblings = 0, tombstones = 0;  // The siblings include the tombstones.

    void Visit(auto& v) {
      v("nodeID", node_id), v("name", name), v("reachable", reachable), v("hasObject", has_object);
      v("hint", hint), v("digest", digest), v("siblings", siblings), v("tombstones", tombstones);
    }
  };
  std::vector<Holder> holders;
  // Only in a consistent bucket type.
  struct Group {
    std::string leader_id, leader;  // Empty: no leader has answered, for the reason in `error`.
    uint64_t term = 0;
    std::string error;
    // How long the responding node's requests last waited for a leader, and how long ago. 0: none has waited.
    uint64_t last_pause_ms = 0, last_pause_ago_ms = 0;

    void Visit(auto& v) {
      v("leaderID", leader_id), v("leader", leader), v("term", term), v("error", error);
      v("lastPauseMs", last_pause_ms), v("lastPauseAgoMs", last_pause_ago_ms);
    }
  };
  std::optional<Group> group;

  void Visit(auto& v) {
    v("position", position), v("partition", partition), v("nVal", n_val), v("walk", walk);
    v("holders", holders), v("group", group);
  }
};

// GET /safety?without=NODE,... (ids or names; empty: the present state)
struct Safety {
  std::string node_id;   // The responding node.
  std::string verdict;   // "safe", "unsafe" or "unknown": whether each partition keeps a majority of its owners and
                         // no hint or unowned object would be lost.
  std::string why;       // The reason, as text; empty if safe.
  uint64_t hints = 0;    // Hints stored on all members together.
  uint64_t unowned = 0;  // Objects stored on members that do not own them.
  struct Holder {
    std::string node_id, name;
    uint64_t hints = 0, bytes = 0;  // Possibly the only copy of a write.
    uint64_t unowned = 0;

    void Visit(auto& v) {
      v("nodeID", node_id), v("name", name), v("hints", hints), v("bytes", bytes);
      v("strays", unowned);
    }
  };
  std::vector<Holder> holders;          // Members with hints or unowned objects.
  std::vector<std::string> unanswered;  // Names of members that did not respond.
  uint64_t epoch = 0;
  std::string change;  // The running change of the members; empty if there is none.
  struct Partition {
    uint32_t partition = 0, n_val = 0;
    uint32_t owners = 0, ready = 0, ready_without = 0;

    void Visit(auto& v) {
      v("partition", partition), v("nVal", n_val), v("owners", owners), v("ready", ready);
      v("readyWithout", ready_without);
    }
  };
  std::vector<Partition> partitions;  // Partitions that would lack an owner, those with the fewest first.

  void Visit(auto& v) {
    v("nodeID", node_id), v("verdict", verdict), v("why", why), v("hints", hints), v("strays", unowned);
    v("keepers", holders);
    v("unanswered", unanswered), v("epoch", epoch), v("change", change), v("partitions", partitions);
  }
};

// PUT /operations/{id}: {"type": "create", ...}
struct CreateOperation {
  std::string cluster_id;  // Empty: a random id.
  uint32_t partitions = 256;
  uint64_t ring_seed = 0;  // 0: a random seed.
  uint32_t n_val = 3;
  struct Member {
    std::string peer_address, zone;
    uint32_t capacity = 0;

    void Visit(auto& v) { v("peerAddress", peer_address), v("zone", zone), v("capacity", capacity); }
  };
  std::vector<Member> members;
  std::optional<std::string> like = {};  // The address of a site, whose partitions and seed count instead.

  void Visit(auto& v) {
    v("clusterID", cluster_id), v("partitions", partitions), v("seed", ring_seed), v("nVal", n_val), v("like", like);
    v("members", members);
  }
};

// PUT /operations/{id}: {"type": "create-bucket-type", ...}
struct CreateTypeOperation {
  std::string name;
  std::string policy = "siblings";  // Or "lww", or "consistent".
  std::string durability = "sync";  // Or "interval", "memory".
  uint32_t n_val = 3;
  uint64_t epoch = 0;                        // Fail unless the topology is at this epoch; 0: any epoch.
  std::optional<std::string> datatype = {};  // "counter", "set" or "gset"; none: the type holds objects.

  void Visit(auto& v) {
    v("name", name), v("policy", policy), v("durability", durability), v("nVal", n_val), v("epoch", epoch);
    v("datatype", datatype);
  }
};

// PUT /operations/{id}: {"type": "change-bucket-type", ...}
struct ChangeTypeOperation {
  std::string name;
  uint32_t n_val = 0;
  std::string policy;  // Rejected if given, since the policy cannot be changed.
  uint64_t epoch = 0;  // Fail unless the topology is at this epoch; 0: any epoch.

  void Visit(auto& v) { v("name", name), v("nVal", n_val), v("policy", policy), v("epoch", epoch); }
};

// PUT /operations/{id}: {"type": T, ...}. Nodes are given by id or name. An empty zone and a capacity
// of 0 mean the values that the node reports. Fields of each type:
//  join       node_id, zone, capacity
//  leave, forget   node_id
//  replace    old_id by node_id, zone, capacity
//  capacity   node_id, capacity
//  cancel, cancel-leave, rebalance
//  change     join, leave and capacities at once; the same for PUT /plan, which changes nothing
struct MemberOperation {
  struct Staged {
    std::string node_id, zone;
    uint32_t capacity = 0;

    void Visit(auto& v) { v("nodeID", node_id), v("zone", zone), v("capacity", capacity); }
  };
  std::string node_id, old_id, zone;
  uint32_t capacity = 0;
  uint64_t epoch = 0;  // Fail unless the topology is at this epoch; 0: any epoch.
  std::vector<Staged> join, capacities;
  std::vector<std::string> leave;

  void Visit(auto& v) {
    v("nodeID", node_id), v("oldID", old_id), v("zone", zone), v("capacity", capacity), v("epoch", epoch);
    v("join", join), v("leave", leave), v("capacities", capacities);
  }
};

// PUT /operations/{id}: {"type": "force-topology", ...}, and likewise "accept-loss" and "accept-volume"
struct LossOperation {
  std::string cluster_id;            // Must match the cluster.
  std::vector<std::string> nodes;    // Nodes whose disks are permanently lost, by id or name.
  std::vector<uint32_t> partitions;  // For accept-loss only.
  std::string by;                    // Name of the administrator, for the record.

  void Visit(auto& v) { v("clusterID", cluster_id), v("nodes", nodes), v("partitions", partitions), v("by", by); }
};

// PUT /plan
struct Plan {
  uint64_t epoch = 0;  // Epoch of the topology that the plan is based on.
  uint32_t partitions = 0, n_val = 0;
  uint32_t moves = 0;             // Tokens that change owners.
  uint32_t replicas_to_copy = 0;  // Copies of partitions to new owners.
  struct Member {
    std::string id, name, zone, change;  // "stays", "joins", "leaves", "capacity".
    uint32_t capacity = 1, tokens_before = 0, tokens_after = 0;
    double ideal_after = 0;
    uint32_t partitions_before = 0, partitions_after = 0;  // Partitions of which it stores a replica.

    void Visit(auto& v) {
      v("id", id), v("name", name), v("zone", zone), v("change", change), v("capacity", capacity);
      v("tokensBefore", tokens_before), v("tokensAfter", tokens_after), v("idealAfter", ideal_after);
      v("partitionsBefore", partitions_before), v("partitionsAfter", partitions_after);
    }
  };
  std::vector<Member> members;
  std::vector<std::string> unsatisfied;

  void Visit(auto& v) {
    v("epoch", epoch), v("partitions", partitions), v("nVal", n_val), v("moves", moves);
    v("replicasToCopy", replicas_to_copy), v("members", members), v("unsatisfied", unsatisfied);
  }
};

// GET and PUT /operations/{id}
struct Operation {
  std::string id, type;
  std::string state;  // "running", "done", "cancelled", "failed".
  std::string message;
  std::string cluster_id;
  uint64_t epoch = 0;               // Epoch of the topology with the change; 0: not decided yet.
  uint32_t moved = 0, to_move = 0;  // Numbers of partitions, during a change of the members.
  // Partitions whose transfer waits for nodes that are down.
  struct Wait {
    std::vector<uint32_t> partitions;
    std::vector<std::string> owners;     // Owners that are down; their data must return or be declared lost.
    std::vector<std::string> receivers;  // New owners that are down.

    void Visit(auto& v) { v("partitions", partitions), v("owners", owners), v("receivers", receivers); }
  };
  std::vector<Wait> waits;
  // Progress of the data copies, as reported by the members; -1: unknown. Excludes data copied before
  // a receiver restarted.
  int64_t bytes_done = -1, bytes_in_all = -1, bytes_per_second = -1, seconds_left = -1;
  std::vector<std::string> unanswered;  // Names of members that did not report their progress.

  void Visit(auto& v) {
    v("id", id), v("type", type), v("state", state), v("message", message), v("clusterID", cluster_id);
    v("epoch", epoch), v("moved", moved), v("toMove", to_move), v("waits", waits);
    v("bytesDone", bytes_done), v("bytesInAll", bytes_in_all), v("bytesPerSecond", bytes_per_second);
    v("secondsLeft", seconds_left), v("unanswered", unanswered);
  }
};

// PUT /operations/{id}: {"type": "repair", ...}
struct RepairOperation {
  int64_t partition = -1;  // -1: all partitions that the node owns.

  void Visit(auto& v) { v("partition", partition); }
};

// GET and PUT /operations/{id} of a repair
struct Repair {
  std::string id, type;
  std::string state;  // "running", "done".
  uint64_t exchanges = 0, exchanges_done = 0, exchanges_failed = 0;
  uint64_t leaves_differing = 0, keys_repaired = 0, keys_failed = 0;
  uint64_t began_ms = 0, ended_ms = 0;  // Since 1970. 0: not yet.

  void Visit(auto& v) {
    v("id", id), v("type", type), v("state", state), v("exchanges", exchanges);
    v("beganMs", began_ms), v("endedMs", ended_ms);
    v("exchangesDone", exchanges_done), v("exchangesFailed", exchanges_failed);
    v("leavesDiffering", leaves_differing), v("keysRepaired", keys_repaired), v("keysFailed", keys_failed);
  }
};

// PUT /operations/{id}: {"type": T, ...}. Fields of each type:
//  backup         url, backup, full, share
//  verify-backup  url, backup
//  restore        url, backup, replace, dry_run, bucket_type, bucket, key, as
//  restore-tables          as restore, from the log: one of at_ms, latest and pin instead of backup
//  restore-without-tables  as restore, with without_tables
//  delete-backup  url, and either backup or keep
//  cancel-backup  see cancel_backup.h; the answer is the operation that was running
struct BackupOperation {
  std::string url;
  std::string backup;  // Id; empty: a new one by the time, or to verify and restore the latest.
  bool full = false, share = false, replace = false, dry_run = false;
  uint32_t keep = 0;                     // All backups are deleted but the latest complete ones, so many,
  std::vector<std::string> except;       // and these.
  std::string bucket_type, bucket, key;  // Restore only these; empty: all.
  std::string as;                        // In the bucket type tables the bucket is a table, and this its new name.
  bool percent_encoded = false;          // Bucket and key are, since JSON holds only UTF-8.
  bool resume_only = false;              // The restore fails unless a member remembers when it began.
  uint64_t at_ms = 0;                    // Restore tables from the log, as they were at this time since 1970,
  bool latest = false;                   // or at the latest time that the log has,
  std::string pin = {};                  // or at this pin.
  bool without_tables = false;           // Restore all of a backup but its tables.

  bool reads_log() const { return at_ms != 0 || latest || !pin.empty(); }
  // Earlier releases ignore the last four fields, and would restore a whole backup: they refuse these types.
  std::string RestoreType() const {
    return reads_log() ? "restore-tables" : without_tables ? "restore-without-tables" : "restore";
  }

  void Visit(auto& v) {
    v("url", url), v("backup", backup), v("full", full), v("share", share), v("replace", replace);
    v("resumeOnly", resume_only), v("dryRun", dry_run), v("keep", keep), v("except", except);
    v("bucketType", bucket_type), v("bucket", bucket), v("key", key), v("percentEncoded", percent_encoded), v("as", as);
    v("atMs", at_ms), v("latest", latest), v("pin", pin), v("withoutTables", without_tables);
  }
};

// GET and PUT /operations/{id} of a backup
struct Backup {
  std::string id, type;
  std::string state;  // "running", "done", "failed".
  std::string error;
  std::string url, backup;
  uint64_t parts = 0, parts_done = 0;
  uint64_t objects = 0;
  uint64_t bytes = 0;              // Of these objects, not compressed.
  uint64_t bytes_written = 0;      // To the folder.
  uint64_t kept = 0, younger = 0;  // Objects that a restore left as they are; younger: written since it began.
  uint64_t expired = 0;            // Keys of Redis that a restore left out, since their time to live has ended.
  std::vector<std::string> gaps;   // What may be missing, or is damaged.
  std::vector<std::string> notes;  // What a restore has switched off or on in the tables.
  // Ids of backups. Those in use were not deleted, because they are being restored or verified.
  std::vector<std::string> deleted, in_use;
  bool dry_run = false;                 // A restore that only counts.
  uint64_t cut_ms = 0;                  // The tables are as they were at this time since 1970. 0: they are not one cut.
  uint64_t began_ms = 0, ended_ms = 0;  // Since 1970. 0: not yet.
  std::string bucket_type, bucket, key, as;  // As in BackupOperation. Bucket and key are percent-encoded.

  void Visit(auto& v) {
    v("id", id), v("type", type), v("state", state), v("error", error), v("url", url), v("backup", backup);
    v("beganMs", began_ms), v("endedMs", ended_ms);
    v("bucketType", bucket_type), v("bucket", bucket), v("key", key), v("as", as);
    v("parts", parts), v("partsDone", parts_done), v("objects", objects), v("bytes", bytes);
    v("bytesWritten", bytes_written), v("kept", kept), v("younger", younger), v("gaps", gaps), v("notes", notes);
    v("deleted", deleted), v("inUse", in_use), v("expired", expired), v("dryRun", dry_run), v("cutMs", cut_ms);
  }
};

// Times since 1970 to which the log restores tables. Both ends are valid as BackupOperation::at_ms.
struct LogInterval {
  uint64_t earliest_ms = 0, latest_ms = 0;

  bool operator==(const LogInterval&) const = default;
  void Visit(auto& v) { v("earliestMs", earliest_ms), v("latestMs", latest_ms); }
};

// PUT /backup-log
struct BackupLogSettings {
  std::string url;         // Empty: the log stops, and its files stay.
  uint32_t days = 0;       // 0: those of the running log, or else 35.
  bool take_over = false;  // The folder may have the log of another cluster, which then can no longer write there.

  void Visit(auto& v) { v("url", url), v("days", days), v("takeOver", take_over); }
};

// GET and PUT /backup-log
struct BackupLog {
  std::string url;  // Empty: the cluster has no log.
  uint32_t days = 0;
  std::vector<LogInterval> window;  // Oldest first. Between two intervals is a hole.
  bool current = false;             // The last interval grows. False before the first base, and in a hole.
  uint64_t lag_ms = 0;              // The age of the latest restorable time or, without any, of the log.
  uint64_t ahead_ms = 0;            // Of the stamps, after most clocks were ahead.
  uint64_t backlog_bytes = 0;       // Of the changes that wait for the destination.
  std::string error;                // Why the last round, base or deletion has failed.
  std::string restore_error;        // Why a restore that the DynamoDB API has started fails.

  void Visit(auto& v) {
    v("url", url), v("days", days), v("window", window), v("current", current), v("lagMs", lag_ms);
    v("aheadMs", ahead_ms), v("backlogBytes", backlog_bytes), v("error", error), v("restoreError", restore_error);
  }
};

// GET /backups?url=U
struct Backups {
  struct Summary {
    std::string id;
    uint64_t began_ms = 0, ended_ms = 0;  // Since 1970, by the clock of the node that made it.
    uint64_t objects = 0, bytes = 0, bytes_written = 0;
    bool complete = false;
    bool latest = false;     // Restored if no other is named.
    std::string unreadable;  // Why it cannot be used; empty: it can.
    uint64_t cut_ms = 0;     // As in Backup.

    void Visit(auto& v) {
      v("id", id), v("beganMs", began_ms), v("endedMs", ended_ms), v("objects", objects), v("bytes", bytes);
      v("bytesWritten", bytes_written), v("complete", complete), v("latest", latest), v("unreadable", unreadable);
      v("cutMs", cut_ms);
    }
  };
  std::vector<Summary> backups;   // Oldest first.
  bool of_other_cluster = false;  // The folder takes backups of this cluster only with `share`.
  // A cut of the log that retention keeps. The DynamoDB API shows it as a backup of one table.
  struct Pin {
    std::string id, name, table;
    uint64_t created_ms = 0;

    void Visit(auto& v) { v("id", id), v("name", name), v("table", table), v("createdMs", created_ms); }
  };
  std::vector<LogInterval> log = {};  // The window of the log in the folder. Empty: none, or it has no base yet.
  std::vector<Pin> pins = {};
  std::string log_error = {};  // Why the log or its pins cannot be read.
  // Of the cluster that may write the log. Empty: there is no log, or the node has release 0.3.0.
  std::string log_cluster_id = {};
  uint64_t log_rounds = 0;  // Rises while that cluster runs, also in a hole.

  void Visit(auto& v) {
    v("backups", backups), v("ofOtherCluster", of_other_cluster), v("log", log), v("pins", pins);
    v("logError", log_error), v("logClusterID", log_cluster_id), v("logRounds", log_rounds);
  }
};

// GET /roots?partition=P
struct Roots {
  std::string node_id;
  uint32_t partition = 0;
  struct Tree {
    uint32_t n_val = 0;
    std::string root;
    uint32_t leaves_marked = 0;

    void Visit(auto& v) { v("nVal", n_val), v("root", root), v("leavesMarked", leaves_marked); }
  };
  std::vector<Tree> trees;

  void Visit(auto& v) { v("nodeID", node_id), v("partition", partition), v("trees", trees); }
};

}  // namespace dynamo::admin

// Restores a backup: leads one run, in which all members take part (restore_server.h).
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/env/handler/admin_handler.h"
#include "node/env/handler/backup_handler.h"
#include "node/env/handler/request_handler.h"
#include "node/protocol/backup.pb.h"
#include "node/protocol/restore_leases.h"
#include "node/service/backup/backup_node.h"
#include "node/service/backup/restore_server.h"
#include "node/service/backup/restored_sites.h"
#include "node/service/backup/stored_log.h"

namespace dynamo {

class Restore {
 public:
  // On shard 0. All outlive it. `server`: this node's. `admin` creates bucket types, `requests` sets their properties
  // and those of buckets.
  Restore(LocalShard* shard, RestoreServer* server, AdminHandler* admin, RequestHandler* requests, RestoredSites sites)
      : shard_(shard), server_(server), admin_(admin), requests_(requests), sites_(std::move(sites)) {}

  // The job names the backup, or a time or pin of the log. Everything can be repeated; with the same operation id, a
  // restore that was cut short goes on. What cannot be restored is named in `progress->gaps`. After an error nothing
  // was written, except new bucket types and empty tables:
  //  kInvalidArgument  the URL is malformed
  //  kNotFound         there is no such backup, time or pin, or the backup has no such bucket type
  //  kCorrupt, kUnsupported  the backup's manifest cannot be read, or it is of a later release
  //  kConflict         a bucket type exists with another conflict policy or data type, or the job may only resume
  //                    and cannot
  //  kUnavailable      this node is not serving, or the storage cannot be reached
  // and the errors of RestoredSites.
  // If the job is cancelled, what was written stays. `node` outlives the call.
  Async<Status> Run(const BackupNode* node, BackupProgressPtr progress);

 private:
  struct Parts;

  // `place`: nullopt for a backup.
  Async<Status> RunFrom(const BackupNode* node, BackupProgressPtr progress, uint64_t run_id,
                        std::optional<PlaceInLog> place);
  Async<Result<peer::BackupManifest>> ReadManifest(BackupJob job, std::optional<PlaceInLog> place);
  // The bucket types of the backup that the cluster does not have.
  Result<std::vector<CreateBucketType>> MissingTypes(const BackupJob& job, const peer::BackupManifest& manifest) const;
  Async<Status> CreateTypes(std::vector<CreateBucketType> missing, std::string operation_id);
  // Sets properties of buckets and types that have none.
  Async<> RestoreProperties(BackupJob job, Bytes encoded, std::set<std::string> new_types, BackupProgressPtr progress);

  // What the members answer together.
  struct Held {
    bool all = true;  // All members have answered.
    uint64_t stamp = 0;
    WallMicros wall_us = 0;
    uint64_t renewed = 0;
    bool begun = false;                         // The run goes on, and `stamp` is that of its beginning.
    bool clocks_known = false;                  // All members had answered at that beginning.
    std::optional<peer::RestoreResult> result;  // The run has ended.
  };
  Async<Held> HoldAll(LeaseRequest request);
  // What the members remember of an earlier attempt.
  Async<Held> Recall(uint64_t run);
  // Sets the times of the run.
  Async<> Begin(peer::RestoreRun* run);
  // Ends the hold again if other sites are in the way.
  Async<Status> BeginAtAllSites(const peer::BackupManifest* manifest, BackupProgressPtr progress,
                                peer::RestoreRun* run);
  static Async<> KeepHolding(Restore* restore, LeaseRequest request, BackupProgressPtr progress,
                             std::shared_ptr<const bool> over);

  static Async<> RestoreParts(Restore* restore, std::shared_ptr<Parts> parts);
  Async<> RestoreOnePart(peer::RestorePart part, std::shared_ptr<Parts> parts);
  std::vector<NodeId> MembersUp() const;

  LocalShard* shard_;
  RestoreServer* server_;
  AdminHandler* admin_;
  RequestHandler* requests_;
  RestoredSites sites_;
};

}  // namespace dynamo

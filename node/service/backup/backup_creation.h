// Makes one backup. The node that is asked for it hands the Merkle trees to their owners, one owner each, and writes
// the manifest last. See docs/dev/backups.md.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "node/service/backup/backup_node.h"
#include "node/service/backup/earlier_hints.h"
#include "node/service/backup/running_mark.h"
#include "node/service/backup/stored_backups.h"

namespace dynamo {

class BackupCreation {
 public:
  // `node` outlives it, and it outlives Run.
  // A *base* of the log has only the tables, and fails unless they are whole and one cut.
  enum class Purpose : uint8_t { kBackup, kBase };
  BackupCreation(const BackupNode* node, BackupStoragePtr storage, BackupProgressPtr progress,
                 Purpose purpose = Purpose::kBackup);

  // What may be missing is in the progress, and in the manifest. kAlreadyExists: a backup has this id; kWrongCluster:
  // the folder has backups of another cluster; others: of the storage, or of the owners if none could write anything.
  Async<Status> Run();
  // After Run.
  const peer::BackupManifest& manifest() const { return manifest_; }

 private:
  // The objects of these types in one partition. All types have the same N.
  struct Part {
    PartitionId partition = 0;
    uint32_t n_val = 0;
    std::vector<std::string> types;
    Error error;                       // Of the last owner that was asked.
    std::string consistent_type = {};  // Not empty: the only one of `types`.
  };
  // Grouped by N. Each consistent type has a part of its own, since its leader writes the part.
  std::vector<Part> PartsOf(PartitionId partition, const std::vector<std::string>& types) const;

  void DescribeCluster();
  Async<Status> CheckFolder();
  // Finds the backup whose packs can be used again; empty: none.
  Async<Result<std::string>> ChooseParent();
  Async<> ReadParent(std::string id);
  void AddIndexesInParent(const Part& part, peer::BackupPart* request) const;

  // The content, and then the manifest.
  Async<Status> WriteAll(std::string id, RunningMark* mark);
  // All parts, and the cut of the tables.
  Async<Status> WriteContent();

  // Without a cut, the catalog and the items are of different instants. So the tables are read before and after all
  // parts.
  using ActiveTables = std::map<uint64_t, bool>;
  Async<Result<ActiveTables>> ReadActiveTables();
  Async<> NoteWholeTables(Result<ActiveTables> before);

  // Each part until an owner has written it, or none could for a while.
  Async<Status> WriteParts();
  // Each part once, many at a time.
  Async<> WriteEach(std::vector<Part> parts);
  static Async<> Work(BackupCreation* self);
  Async<> WritePart(Part part);
  size_t PartsAtOnce() const;
  // Of those that are up and not in `asked`, the one that writes the fewest parts now. Owners that may have missed
  // writes come last. For a consistent type, the first one, which usually leads. None: all were asked.
  NodeId NextOwner(const Part& part, const std::set<NodeId>& asked);
  peer::BackupPart RequestFor(const Part& part) const;
  // kUnavailable: the job is cancelled, or the owner has not confirmed for a minute that it works on the request.
  Async<Result<peer::BackedUpPart>> Ask(NodeId owner, peer::BackupPart request);
  Async<bool> IsAtWork(NodeId owner, peer::BackupPartCheck check);
  // `node` outlives it.
  static Async<Result<peer::BackedUpPart>> WriteHere(const BackupNode* node, peer::BackupPart request,
                                                     TimePoint deadline);
  void OnWritten(peer::BackedUpPart part);
  void ReportGaps();

  const BackupNode* node_;
  BackupStoragePtr storage_;
  BackupProgressPtr progress_;
  bool is_base_;
  peer::BackupManifest manifest_, parent_;
  std::vector<std::string> types_;
  EarlierHints hints_;

  std::deque<Part> queue_;
  std::vector<Part> failed_;
  std::map<NodeId, int> writing_;                      // Number of parts.
  bool others_wrote_ = false;                          // To the folder of this node.
  std::string other_folder_;                           // Error of a node that has another one.
  std::map<std::string, std::set<PartitionId>> gaps_;  // By what is wrong.
};

}  // namespace dynamo

// The files of a backup, encoded and decoded. docs/dev/backups.md describes them.
//
//   folder                        a BackupFolder: whose backups these are
//   running/ID                    a BackupRunning, while the backup ID is written
//   packs/ID/PARTITION-N-X-1      BackupRecords, one block after another; X is random, drawn for each attempt
//   packs/ID/changes-X-Y-1        the same, with changes of tables
//   indexes/ID/PARTITION-N-X      a BackupIndex
//   manifests/ID                  a BackupManifest
//
// A file is never changed, and no name is used twice, so that nothing that is tried again can damage another backup.
#pragma once

#include <google/protobuf/message_lite.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "common/base/result.h"
#include "node/protocol/backup.pb.h"

namespace dynamo {

// A message of less than 2 GiB as it is stored: compressed, with a version and a checksum.
Bytes EncodeBackupBlock(const google::protobuf::MessageLite& message);
// `stored` is exactly one block. kCorrupt: damaged, or no such message. kUnsupported: written by a newer release. The
// messages do not name the file.
Status DecodeBackupBlock(std::string_view stored, google::protobuf::MessageLite* message);

// The blocks of a file that has no index. kCorrupt: the last one is cut off.
Result<std::vector<std::string_view>> SplitIntoBlocks(std::string_view stored);

struct BackupSizes {
  size_t pack_bytes = 16u << 20;   // Compressed.
  size_t block_bytes = 64u << 10;  // Before compression.
};

// Splits the objects of one part into packs, and indexes them. Objects that an earlier backup has are not written
// again, except from packs that are mostly unused or of which there are too many small ones.
class BackupPartWriter {
 public:
  // `name`: "ID/PARTITION-N-X". `earlier`: the part's index in an earlier backup; may be empty. If its lists do not
  // fit together, all objects are written again. An object larger than a pack or block has one of its own.
  BackupPartWriter(std::string name, peer::BackupIndex earlier, BackupSizes sizes = {});

  // Whether the object is in the earlier backup: if so it is in this one, too, and must not be added.
  bool Reuse(const Hash128& position, const Hash128& digest);
  // Objects come in ring order, also between calls of Reuse.
  void Add(const Hash128& position, const Hash128& digest, peer::BackupRecord record);

  struct File {
    std::string name;
    Bytes content;
  };
  // Packs that are complete. Write them before the index.
  std::vector<File> TakePacks();
  // Ends the part. Returns the last packs and then the index, and fills in what the manifest says of them; no files if
  // there are no objects. kTooLarge: more objects than an index can list, about 90 million.
  Result<std::vector<File>> Finish(peer::BackedUpPart* part);

  static constexpr int kSmallPacksMax = 32;  // Of less than half the size.

 private:
  uint32_t AddBlock(const peer::BackupBlock& block);
  void AddEntry(const Hash128& position, const Hash128& digest, uint32_t block, uint32_t record, uint32_t bytes);
  // Copies a block of the earlier index, with its pack, when the first of its objects is used again.
  uint32_t BlockOfEarlier(uint32_t block);
  void EndBlock();
  void EndPack();
  void CountBytesUsed();

  const std::string name_;
  const BackupSizes sizes_;

  peer::BackupIndex earlier_;
  std::vector<bool> reusable_;                  // By pack of the earlier index.
  int next_ = 0;                                // Entry of the earlier index.
  std::map<uint32_t, uint32_t> reused_blocks_;  // From the earlier index to this one.
  std::map<uint32_t, uint32_t> reused_packs_;

  peer::BackupIndex index_;
  std::vector<uint64_t> used_;  // By block: bytes of the records that the index lists.
  uint64_t bytes_ = 0;
  uint64_t bytes_written_ = 0;

  peer::BackupRecords records_;  // Of the block that is being filled.
  uint64_t records_bytes_ = 0;
  uint32_t block_ = 0;  // Its index.
  Bytes pack_;          // That is being filled.
  int own_pack_ = 0;
  int packs_written_ = 0;
  std::vector<File> complete_;
};

// Which blocks hold which objects of an index: entries by block, in the order of the blocks. kCorrupt: the lists of the
// index do not fit together.
Result<std::vector<std::vector<uint32_t>>> EntriesByBlock(const peer::BackupIndex& index);

// The records of these entries, in their order, from the block that holds them. A block may also have objects that were
// changed or deleted since it was written. Errors as DecodeBackupBlock.
Result<std::vector<peer::BackupRecord>> RecordsOf(std::string_view stored, const peer::BackupIndex& index,
                                                  const std::vector<uint32_t>& entries);

// Blocks that one read gets, because they follow each other in a pack.
struct BlockRange {
  static constexpr uint64_t kBytesMax = 1u << 20;  // Compressed or not; at least one block.

  int first = 0;
  int end = 0;
  uint64_t bytes = 0;
  uint64_t records_bytes = 0;  // Not compressed.
};
// `entries`: those that are wanted, by block. The range ends before a block without any.
BlockRange RangeFrom(const peer::BackupIndex& index, const std::vector<std::vector<uint32_t>>& entries, int first);
// As RecordsOf, for one block of a range that was read.
Result<std::vector<peer::BackupRecord>> RecordsInRange(std::string_view stored, const peer::BackupIndex& index,
                                                       const BlockRange& range, int block,
                                                       const std::vector<uint32_t>& entries);

// What some manifests name. Backups share most of their packs, so this is much smaller than the manifests.
struct FilesInUse {
  void Add(const peer::BackupManifest& manifest);

  std::set<std::string> backups, files;
};

// The files that no backup needs and no running one writes or uses.
//
// Take the lists in this order, so that a backup that begins or ends meanwhile loses nothing: `files`, all below packs/
// and indexes/; `running`, by id, without those that have died; `used`, by all manifests. If a manifest cannot be read,
// delete nothing. Nothing is returned while a backup runs whose parent has been deleted: only the parent's manifest
// named the packs that it uses.
std::vector<std::string> FilesToDelete(const std::vector<std::string>& files,
                                       const std::map<std::string, peer::BackupRunning>& running,
                                       const FilesInUse& used);

// The listed names that have the form above. Another backup folder may be inside this one, also as "packs" or
// "indexes". Only their content tells whether "manifests/folder" and "running/folder" belong to a backup with the id
// "folder".
std::vector<std::string> FilesOfThisFolder(std::vector<std::string> listed);

}  // namespace dynamo

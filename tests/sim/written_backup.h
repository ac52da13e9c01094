// Writes and reads the files of a backup without nodes.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "node/core/topology/topology.h"
#include "node/core/version/object_key.h"
#include "node/protocol/backup.pb.h"
#include "node/protocol/backup_files.h"
#include "tests/sim/backup_storage.h"

namespace dynamo::sim {

// `objects` are encoded. Returns the manifest as written.
peer::BackupManifest WriteBackup(SimBackupFolders::Files* files, const std::string& id, const Topology& topology,
                                 const std::map<ObjectKey, Bytes>& objects, BackupSizes sizes = {});
struct BackupContent {
  std::map<ObjectKey, Bytes> objects;
  std::vector<std::string> twice;
  peer::BackupManifest manifest;
};
// The backup exists and is whole.
BackupContent ReadBackup(const SimBackupFolders::Files& files, const std::string& id);

void WriteManifest(SimBackupFolders::Files* files, const peer::BackupManifest& manifest);

}  // namespace dynamo::sim

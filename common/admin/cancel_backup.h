// The request of the admin API that cancels a job of backups; the answer is a Backup of types.h.
#pragma once

#include <string>

namespace dynamo::admin {

// PUT /operations/{id}: {"type": "cancel-backup", ...}
struct CancelBackupOperation {
  // Id of the job's operation: 404 unless that one runs on the node. Empty: whichever runs. Nodes of earlier releases
  // ignore it, so ask for the job's state first.
  std::string operation_id;

  void Visit(auto& v) { v("operationID", operation_id); }
};

}  // namespace dynamo::admin

// The port for the storage of backups: a folder or an S3 bucket, with blocking calls on threads of their own.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "common/s3/aws_credentials.h"
#include "common/s3/backup_url.h"
#include "common/s3/s3_bucket.h"
#include "node/adapter/loop/blocking_calls.h"
#include "node/env/async/scope.h"
#include "node/env/backup_storage.h"
#include "node/env/clock.h"

namespace dynamo {

// The folder of a local node. The URL does not name the path, so that the node's folder can be moved and copied.
inline constexpr std::string_view kLocalBackupsUrl = "local://backups";

struct BackupStorageSettings {
  std::string credentials_directory;  // Empty: none.
  std::string s3_endpoint;            // Empty: AWS_ENDPOINT_URL_S3 of the environment, or that of AWS.
  std::string s3_region;              // Empty: AWS_REGION of the environment, or us-east-1.
  std::string s3_encryption = {};     // See S3Options.
  std::string s3_ca_file = {};        // See AwsClientOptions.
  std::string local_folder = {};      // What kLocalBackupsUrl stands for. Empty: nothing.
};

// Used on the shard's thread only. Destroy it after the scope was killed and before the io_context.
class ThreadBackupStorages final : public BackupStorages {
 public:
  // `s3`: what the settings have comes from there.
  ThreadBackupStorages(Scope* scope, Clock* clock, const BackupStorageSettings& settings,
                       AwsCredentials::Environment environment, S3Options s3 = {});

  Result<std::shared_ptr<BackupStorage>> OpenOnTerms(const std::string& url, const StorageTerms& terms) override;

  // For a call that never returns, as on a network file system whose server is gone.
  static constexpr std::chrono::minutes kCallTimeout{15};

 private:
  Result<BackupUrl> Resolve(std::string_view url) const;

  Scope* const scope_;
  Clock* const clock_;
  const std::string local_folder_;
  S3Options s3_;
  // Shared with calls that are still running when this is destroyed.
  std::shared_ptr<AwsCredentials> credentials_;
  // Each storage has threads of its own, so that a silent one delays no other.
  struct Opened {
    std::unique_ptr<BlockingCalls> calls;
    std::shared_ptr<BackupStorage> storage;
  };
  // By URL: those in use, and the last one, which keeps its connections.
  std::map<std::pair<std::string, StorageTerms>, Opened> opened_;
};

}  // namespace dynamo

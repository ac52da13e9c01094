// Where an import finds the files of exports: on this host, or in S3. The path of a file in S3 is its URL.
#pragma once

#include <filesystem>
#include <memory>
#include <set>

#include "common/admin/http_client.h"

namespace dynamo::ctl {

inline constexpr char kSummaryName[] = "manifest-summary.json", kFilesName[] = "manifest-files.json",
                      kStartedName[] = "_started-by-dynamoctl";

inline constexpr std::string_view kSourcesOfTables =
    "a table takes only dynamodb://HOST[:PORT]/TABLE, or the folder or s3:// URL of an export, which has "
    "manifest-summary.json and "
    "the data files as they were exported";

bool IsManifest(const std::filesystem::path& path);
bool IsS3Url(std::string_view source);

bool IsThere(const std::filesystem::path& path);
// kCorrupt, with the path and the reason.
tl::unexpected<Error> Damaged(const std::filesystem::path& path, std::string_view why);

// A file that can be opened on this host for as long as this exists.
struct FetchedFile {
  std::filesystem::path path;
  std::shared_ptr<void> keeps = nullptr;
};

// The messages of errors name the file.
class ExportPlace {
 public:
  virtual ~ExportPlace() = default;

  // The folders with manifests. `source` is a manifest, has the manifests, or has exports somewhere below. Returns at
  // least one.
  virtual Result<std::set<std::filesystem::path>> FindExports(const std::filesystem::path& source) = 0;
  // Of a file of these exports. True also if that cannot be told.
  virtual bool Has(const std::filesystem::path& path) const = 0;
  virtual std::filesystem::path ParentOf(const std::filesystem::path& folder) const = 0;
  virtual Result<FetchedFile> Fetch(const std::filesystem::path& path) const = 0;
};

std::shared_ptr<ExportPlace> LocalExports();
// `source`: an s3:// URL. Its user and password are an access key; without them, AWS's variables give the keys.
Result<std::shared_ptr<ExportPlace>> ExportsInS3(const admin::Endpoint& source);

// An export that dynamoctl has begun in the folder, and has not completed.
bool WasInterrupted(const std::filesystem::path& folder);

}  // namespace dynamo::ctl

#include "tools/dynamoctl/tables/export_place.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <cstring>

#include "common/base/environment.h"
#include "common/base/small_file.h"
#include "common/base/text.h"
#include "common/base/url_prefix.h"
#include "common/s3/backup_url.h"
#include "common/s3/s3_bucket.h"

namespace dynamo::ctl {
namespace {

namespace fs = std::filesystem;

class FoldersOfThisHost final : public ExportPlace {
 public:
  Result<std::set<fs::path>> FindExports(const fs::path& folder) override {
    constexpr int kLevelsMax = 4;
    if (IsThere(folder / kSummaryName)) return std::set<fs::path>{folder};
    if (IsManifest(folder)) return std::set<fs::path>{folder.parent_path()};
    std::set<fs::path> found;
    std::error_code error;
    if (IsThere(folder) ? !fs::is_directory(folder, error) : folder == "-")
      return Damaged(folder, fmt::format("it is a single file, but {}", kSourcesOfTables));
    for (fs::recursive_directory_iterator entry(folder, fs::directory_options::skip_permission_denied, error), end;
         !error && entry != end; entry.increment(error)) {
      if (entry.depth() >= kLevelsMax) entry.disable_recursion_pending();
      if (const fs::path begun = entry->path().parent_path();
          entry->path().filename() == kStartedName && WasInterrupted(begun))
        return Damaged(begun, "it is no complete export; repeat that export, or name the folder of another one");
      if (IsManifest(entry->path())) found.insert(entry->path().parent_path());
    }
    if (error)
      return Damaged(folder, fmt::format("cannot read it as the folder of an export, which has {}: {}", kSummaryName,
                                         error.message()));
    if (!found.empty()) return found;
    return Damaged(folder,
                   fmt::format("Is a directory without {}, so it is no complete export of a table", kSummaryName));
  }

  bool Has(const fs::path& path) const override {
    std::error_code error;
    return fs::exists(path, error) || error;
  }

  // The folder may be a link, or the working directory.
  fs::path ParentOf(const fs::path& folder) const override { return folder / ".."; }

  Result<FetchedFile> Fetch(const fs::path& path) const override { return FetchedFile{path}; }
};

class BucketWithExports final : public ExportPlace {
 public:
  // `bucket` has no prefix. `root`: its URL, with a slash at the end.
  BucketWithExports(std::shared_ptr<S3Bucket> bucket, std::string root)
      : bucket_(std::move(bucket)), root_(std::move(root)) {}

  Result<std::set<fs::path>> FindExports(const fs::path& source) override {
    fs::path folder = WithoutEndSlashes(source.native());
    if (IsManifest(folder)) folder = folder.parent_path();
    if (Status listed = List(folder); !listed) return Fail(std::move(listed.error()));
    std::set<fs::path> found;
    for (const fs::path file : files_) {
      if (file.filename() == kSummaryName) found.insert(file.parent_path());
    }
    if (found.empty())
      return Damaged(folder,
                     fmt::format("there is no {} below it, so it has no complete export of a table", kSummaryName));
    // The data of an incremental export lies beside its folder.
    if (found.contains(folder) && folder.parent_path().filename() == "AWSDynamoDB") {
      if (Status listed = List(folder.parent_path() / "data"); !listed) return Fail(std::move(listed.error()));
    }
    return found;
  }

  bool Has(const fs::path& path) const override { return files_.contains(path.native()); }

  fs::path ParentOf(const fs::path& folder) const override { return folder.parent_path(); }

  // A file is checked before its first item is imported, and may be too large for the memory.
  Result<FetchedFile> Fetch(const fs::path& path) const override {
    constexpr uint64_t kBytesAtOnce = 8u << 20;
    std::error_code no_folder;
    std::string name = fs::temp_directory_path(no_folder) / "dynamoctl-XXXXXX";
    const int descriptor = no_folder ? -1 : ::mkstemp(name.data());
    const auto cannot_store = [&path] {
      return Fail(Errc::kStorage,
                  fmt::format("cannot store {} in a temporary file: {}; set TMPDIR to a folder with space",
                              path.string(), std::strerror(errno)));
    };
    if (descriptor < 0) return cannot_store();
    ::unlink(name.c_str());
    const std::shared_ptr<FILE> file(::fdopen(descriptor, "wb"), std::fclose);
    for (uint64_t offset = 0;; offset += kBytesAtOnce) {
      const Result<Bytes> piece = bucket_->Get(KeyOf(path), offset, kBytesAtOnce);
      if (!piece) return Fail(piece.error());
      if (std::fwrite(piece->data(), 1, piece->size(), file.get()) != piece->size() || std::fflush(file.get()) != 0)
        return cannot_store();
      if (piece->size() < kBytesAtOnce) return FetchedFile{fmt::format("/proc/self/fd/{}", descriptor), file};
    }
  }

 private:
  std::string KeyOf(const fs::path& path) const { return path.native().substr(root_.size()); }

  Status List(const fs::path& folder) {
    const Result<std::vector<std::string>> keys = bucket_->ListKeys(KeyOf(folder.native() + '/'));
    if (!keys) return Fail(keys.error());
    for (const std::string& key : *keys) files_.insert(root_ + key);
    return {};
  }

  std::shared_ptr<S3Bucket> bucket_;
  std::string root_;
  std::set<std::string> files_;
};

// The variables of AWS, with the source's access key in place of theirs.
Result<AwsCredentials::Environment> EnvironmentFor(const admin::Credentials& with) {
  std::map<std::string, std::string> given;
  if (!with.user.empty()) {
    const Result<std::string> secret = ReadPassword(with.password_file);
    if (!secret) return Fail(secret.error());
    given = {{"AWS_ACCESS_KEY_ID", with.user}, {"AWS_SECRET_ACCESS_KEY", *secret}, {"AWS_SESSION_TOKEN", ""}};
  }
  return [given](const std::string& name) -> std::optional<std::string> {
    if (given.contains(name)) return given.at(name);
    return EnvironmentVariable(name);
  };
}

}  // namespace

bool IsManifest(const fs::path& path) { return path.filename() == kSummaryName || path.filename() == kFilesName; }

bool IsThere(const fs::path& path) {
  std::error_code ignored;
  return fs::exists(path, ignored);
}

tl::unexpected<Error> Damaged(const fs::path& path, std::string_view why) {
  return Fail(Errc::kCorrupt, fmt::format("{}: {}", path.string(), why));
}

bool WasInterrupted(const fs::path& folder) {
  return IsThere(folder / kStartedName) && !IsThere(folder / kSummaryName);
}

bool IsS3Url(std::string_view source) { return source.starts_with("s3://"); }

std::shared_ptr<ExportPlace> LocalExports() { return std::make_shared<FoldersOfThisHost>(); }

Result<std::shared_ptr<ExportPlace>> ExportsInS3(const admin::Endpoint& source) {
  const Result<BackupUrl> url = ParseBackupUrl(source.url);
  if (!url) return Fail(url.error());
  const Result<AwsCredentials::Environment> environment = EnvironmentFor(source.with);
  if (!environment) return Fail(environment.error());
  S3Options options;
  options.SetServer(/*given_endpoint=*/"", /*given_region=*/"", *environment);
  options.client.ca_file = AwsCredentials::FirstVariable(*environment, {"AWS_CA_BUNDLE"});
  const auto credentials = std::make_shared<AwsCredentials>("", options.region, *environment, options.client);
  if (!credentials->Check()) {
    return Fail(Errc::kInvalidArgument,
                "there are no credentials for S3: set AWS_ACCESS_KEY_ID and "
                "AWS_SECRET_ACCESS_KEY, or give --source-user and --source-password-file");
  }
  Result<std::shared_ptr<S3Bucket>> bucket = S3Bucket::Make(url->bucket, "", std::move(options), credentials);
  if (!bucket) return Fail(std::move(bucket.error()));
  return std::make_shared<BucketWithExports>(*std::move(bucket), fmt::format("s3://{}/", url->bucket));
}

}  // namespace dynamo::ctl

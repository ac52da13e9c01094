// Reads and writes the folder of a DynamoDB export: two manifests, and gzipped files with one item on each line.
#pragma once

#include <dirent.h>

#include <filesystem>
#include <memory>

#include "common/base/time.h"
#include "tools/dynamoctl/tables/export_place.h"
#include "tools/dynamoctl/tables/item_writer.h"

struct gzFile_s;

namespace dynamo::ctl {

struct ExportManifest {
  struct File {
    std::filesystem::path path;
    uint64_t items = 0;
    std::string md5;  // In Base64.
    std::shared_ptr<const ExportPlace> place;
  };

  // The export has the changes from one time to the other. Both are the same in a full export.
  struct Window {
    WallMicros from = 0, to = 0;
  };

  std::filesystem::path folder = {};
  std::string table = {}, table_id = {};  // Empty: the manifest names none.
  std::optional<Window> window = {};      // An export by a Scan has none, since it is not one moment.
  std::string unread_time = {};           // The exportTime of a full export, if it is no time.
  std::vector<File> files;
  uint64_t items = 0;
  bool incremental = false;
  boost::json::value definition;  // The exports of AWS have none.
};

// Whether the text, or the file, begins like a data file of an export or like the output of a Scan.
bool BeginsWithItems(std::string_view text);
bool IsFileOfItems(const std::filesystem::path& path);

// `source`: as in ExportPlace::FindExports.
Result<std::vector<ExportManifest>> ReadExportManifests(const std::shared_ptr<ExportPlace>& place,
                                                        const std::filesystem::path& source);

// RFC 3339, as in manifests: "2026-01-14T10:18:00.000Z".
std::optional<WallMicros> ParseExportTime(const std::string& text);
std::string ExportTimeText(WallMicros time);

// The error says where the file is expected.
Status CheckIsThere(const ExportManifest::File& file, bool incremental);
// Checks the file, and then passes on each line, or why that line is invalid, while `take` returns true.
Status ReadExportFile(const ExportManifest::File& file, bool incremental,
                      const std::function<bool(Result<ItemChange>)>& take);

// The manifests are written last, so an import refuses an export that was interrupted.
class ExportFolderWriter {
 public:
  explicit ExportFolderWriter(std::filesystem::path folder);

  // The folder must be new, empty, or have an interrupted export.
  Status Open(const boost::json::value& definition);
  Status Add(const boost::json::value& item);
  Status Commit();
  uint64_t items() const { return items_; }

 private:
  std::string FileName() const;
  Status EndFile();

  std::filesystem::path folder_;
  std::unique_ptr<DIR, int (*)(DIR*)> locked_folder_{nullptr, closedir};
  std::unique_ptr<gzFile_s, int (*)(gzFile_s*)> file_;
  boost::json::object summary_;
  std::string listed_;  // The lines of manifest-files.json.
  uint64_t files_ = 0, items_ = 0, items_of_file_ = 0;
};

}  // namespace dynamo::ctl

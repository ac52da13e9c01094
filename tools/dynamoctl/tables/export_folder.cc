#include "tools/dynamoctl/tables/export_folder.h"

#include <fmt/chrono.h>
#include <openssl/evp.h>
#include <sys/file.h>
#include <zlib.h>

#include <array>
#include <boost/json/serialize.hpp>
#include <cstring>
#include <ctime>
#include <fstream>
#include <set>
#include <sstream>

#include "common/base/bytes.h"
#include "common/base/rfc3339.h"
#include "common/base/small_file.h"
#include "common/base/text.h"
#include "node/core/table/item/value.h"
#include "tools/dynamoctl/output_file.h"

namespace dynamo::ctl {
namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

constexpr char kDefinitionName[] = "table-definition.json";
constexpr size_t kManifestBytesMax = 256u << 20, kItemLineBytesMax = 64u << 20, kDataFileBytes = 1u << 30,
                 kReadAtOnce = 64u << 10;
constexpr WallMicros kMicrosOfASecond = 1'000'000;

tl::unexpected<Error> Cannot(std::string_view action, const fs::path& path) {
  return Fail(Errc::kStorage, fmt::format("cannot {} {}: {}", action, path.string(), std::strerror(errno)));
}

Result<Bytes> Md5OfFile(const fs::path& path) {
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  if (EVP_DigestInit(context.get(), EVP_md5()) != 1)
    return Fail(Errc::kUnsupported, "this host's OpenSSL offers no MD5, which exports use");
  std::ifstream in(path, std::ios::binary);
  for (Bytes piece(kReadAtOnce, '\0'); in.read(piece.data(), std::ssize(piece)).gcount() > 0;)
    EVP_DigestUpdate(context.get(), piece.data(), static_cast<size_t>(in.gcount()));
  if (!in.eof()) return Cannot("read", path);
  Bytes digest(16, '\0');
  EVP_DigestFinal(context.get(), reinterpret_cast<unsigned char*>(digest.data()), nullptr);
  return digest;
}

bool IsUnpacked(const fs::path& path) { return std::ifstream(path, std::ios::binary).peek() == '{'; }

Result<std::string> ReadManifestText(const ExportPlace& place, const fs::path& path) {
  const Result<FetchedFile> fetched = place.Fetch(path);
  if (!fetched) return Fail(fetched.error());
  return ReadSmallFile(fetched->path, kManifestBytesMax).and_then([&path](const std::string& bytes) {
    return DecodeText(bytes, path);
  });
}

Result<json::value> ReadDocumentFile(const ExportPlace& place, const fs::path& path) {
  const Result<std::string> text = ReadManifestText(place, path);
  if (!text) return Fail(text.error());
  Result<json::value> document = ParseDocument(*text);
  return document ? std::move(document)
                  : Damaged(path, document.error().message + "; copy the file again, or repeat the export");
}

std::optional<uint64_t> ItemCountIn(const json::value& manifest) {
  boost::system::error_code error;
  const auto count = MemberOf(manifest, "itemCount").to_number<uint64_t>(error);
  return error ? std::nullopt : std::optional(count);
}

Status ReadFileList(const std::shared_ptr<ExportPlace>& place, const fs::path& folder, ExportManifest* manifest) {
  const Result<std::string> text = ReadManifestText(*place, folder / kFilesName);
  if (!text) return Fail(text.error());
  std::istringstream lines(*text);
  std::set<fs::path> names;
  size_t number = 1;
  for (std::string line; std::getline(lines, line); ++number) {
    if (Trimmed(line).empty()) continue;
    const json::value entry = ParseDocument(line).value_or(nullptr);
    const fs::path name = fs::path(StringIn(entry, "dataFileS3Key")).filename();
    const std::optional<uint64_t> items = ItemCountIn(entry);
    if (name.empty() || !items || !names.insert(name).second)
      return Damaged(folder / kFilesName, fmt::format("line {} must be a JSON object with itemCount and its own "
                                                      "dataFileS3Key; use the manifest as it was exported",
                                                      number));
    if (StringIn(entry, "md5Checksum").empty())
      return Damaged(folder / kFilesName,
                     fmt::format("line {} lacks md5Checksum; use the manifest as it was exported", number));
    // Incremental exports share one folder of data.
    const bool is_shared = manifest->incremental && !place->Has(folder / "data" / name);
    const fs::path parent = is_shared ? place->ParentOf(folder) : folder;
    manifest->files.push_back({parent / "data" / name, *items, StringIn(entry, "md5Checksum"), place});
    manifest->items += *items;
  }
  return {};
}

Result<ExportManifest> ReadExportManifest(const std::shared_ptr<ExportPlace>& place, const fs::path& folder) {
  const Result<json::value> summary = ReadDocumentFile(*place, folder / kSummaryName);
  if (!summary) return Fail(summary.error());
  if (const std::string format = StringIn(*summary, "outputFormat"); format != "DYNAMODB_JSON")
    return Damaged(folder / kSummaryName,
                   fmt::format("the outputFormat is '{}'; export the table as DYNAMODB_JSON", format));
  ExportManifest manifest;
  const std::string arn = StringIn(*summary, "tableArn");
  manifest.table = arn.substr(arn.rfind('/') + 1);
  manifest.incremental = StringIn(*summary, "exportType") == "INCREMENTAL_EXPORT";
  manifest.folder = folder;
  manifest.table_id = StringIn(*summary, "tableId");
  const auto from = ParseExportTime(StringIn(*summary, manifest.incremental ? "exportFromTime" : "exportTime")),
             to = ParseExportTime(StringIn(*summary, manifest.incremental ? "exportToTime" : "exportTime"));
  if (from && to && *from <= *to) manifest.window = ExportManifest::Window{*from, *to};
  if (const json::value& time = MemberOf(*summary, "exportTime"); !manifest.window && !time.is_null())
    manifest.unread_time = json::serialize(time);
  if (Status listed = ReadFileList(place, folder, &manifest); !listed) return Fail(std::move(listed.error()));
  if (ItemCountIn(*summary) != manifest.items)
    return Damaged(folder / kFilesName,
                   fmt::format("it lists {}, but the itemCount of {} is {}", CountText(manifest.items, "item"),
                               kSummaryName, json::serialize(MemberOf(*summary, "itemCount"))));
  if (!place->Has(folder / kDefinitionName)) return manifest;
  Result<json::value> definition = ReadDocumentFile(*place, folder / kDefinitionName);
  if (!definition) return Fail(std::move(definition.error()));
  manifest.definition = *std::move(definition);
  return manifest;
}

Result<ItemChange> ChangeOfLine(std::string_view line, bool incremental, const std::string& origin) {
  // Parsed values take many times the memory of their text. A line has at most two items.
  if (line.size() > table::kItemSizeMax &&
      std::cmp_greater(std::ranges::count_if(line, [](char c) { return c == ',' || c == ':' || c == '['; }),
                       5 * table::kItemSizeMax))
    return Fail(Errc::kCorrupt, origin + "it has more values than an item can have");
  Result<json::value> record = ParseDocument(line);
  if (!record) return Fail(Errc::kCorrupt, origin + record.error().message);
  const bool deletes = incremental && !record->get_object().contains("NewImage");
  const char* const member = deletes ? "Keys" : incremental ? "NewImage" : "Item";
  if (!MemberOf(*record, member).is_object())
    return Fail(Errc::kCorrupt, fmt::format("{}it lacks the object {}", origin, member));
  json::value key = MemberOf(*record, "Keys");
  return ItemChange{std::move(record->get_object()[member]), deletes, origin, std::move(key)};
}

Status WriteWhole(const fs::path& path, const std::string& text) {
  OutputFile file(path);
  if (Status opened = file.Open(); !opened) return opened;
  file.stream() << text;
  return file.Commit();
}

std::string TimeOfManifest() { return fmt::format("{:%FT%T}.000Z", fmt::gmtime(std::time(nullptr))); }

}  // namespace

bool BeginsWithItems(std::string_view text) {
  text = Trimmed(text);
  if (!text.starts_with('{')) return false;
  text = Trimmed(text.substr(1));
  return std::ranges::any_of(std::array{R"("Item")", R"("Items")", R"("Metadata")", R"("Keys")"},
                             [text](const char* member) { return text.starts_with(member); });
}

bool IsFileOfItems(const fs::path& path) {
  // A pipe cannot be read twice.
  if (std::error_code ignored; !fs::is_regular_file(path, ignored)) return false;
  const std::unique_ptr<gzFile_s, int (*)(gzFile)> in(gzopen(path.c_str(), "rb"), gzclose);
  std::array<char, 64> head{};
  return in != nullptr && BeginsWithItems({head.data(), gzfread(head.data(), 1, head.size(), in.get())});
}

Result<std::vector<ExportManifest>> ReadExportManifests(const std::shared_ptr<ExportPlace>& place,
                                                        const fs::path& source) {
  const Result<std::set<fs::path>> found = place->FindExports(source);
  if (!found) return Fail(found.error());
  std::vector<ExportManifest> manifests;
  for (const fs::path& each : *found) {
    Result<ExportManifest> manifest = ReadExportManifest(place, each);
    if (!manifest) return Fail(std::move(manifest.error()));
    manifests.push_back(*std::move(manifest));
  }
  return manifests;
}

std::optional<WallMicros> ParseExportTime(const std::string& text) { return ParseRfc3339(text); }

std::string ExportTimeText(WallMicros time) {
  std::string fraction = fmt::format("{:06}", time % kMicrosOfASecond);
  if (fraction.ends_with("000")) fraction.resize(3);
  return fmt::format("{:%FT%T}.{}Z", fmt::gmtime(static_cast<std::time_t>(time / kMicrosOfASecond)), fraction);
}

Status CheckIsThere(const ExportManifest::File& file, bool incremental) {
  if (file.place->Has(file.path)) return {};
  if (file.place->Has(fs::path(file.path).replace_extension()))
    return Damaged(file.path, "it was unpacked; copy the file again, and leave it compressed");
  return Damaged(file.path, incremental ? "it is missing; AWS keeps the data files of incremental exports in "
                                          "AWSDynamoDB/data, so copy that folder beside the folder of the export"
                                        : "it is missing; copy the export again");
}

Status ReadExportFile(const ExportManifest::File& file, bool incremental,
                      const std::function<bool(Result<ItemChange>)>& take) {
  if (Status there = CheckIsThere(file, incremental); !there) return there;
  const Result<FetchedFile> fetched = file.place->Fetch(file.path);
  if (!fetched) return Fail(fetched.error());
  const Result<Bytes> md5 = Md5OfFile(fetched->path);
  if (!md5) return Fail(md5.error());
  if (Base64Encode(*md5) != file.md5)
    return Damaged(
        file.path,
        IsUnpacked(fetched->path)
            ? "it was unpacked, so its checksum cannot be compared; copy the file again, and leave it compressed"
            : "its checksum differs from that in the manifest; copy the file again");
  const std::unique_ptr<gzFile_s, int (*)(gzFile)> in(gzopen(fetched->path.c_str(), "rb"), gzclose);
  if (in == nullptr) return Cannot("read", file.path);

  uint64_t number = 0, items = 0;
  std::string text;
  for (int read = 1; read > 0;) {
    const size_t kept = text.size();
    if (kept > kItemLineBytesMax) return Damaged(file.path, fmt::format("line {} is too long", number + 1));
    text.resize(kept + kReadAtOnce);
    read = gzread(in.get(), text.data() + kept, kReadAtOnce);
    int error = Z_OK;
    if (const char* why = gzerror(in.get(), &error); error != Z_OK) return Fail(Errc::kCorrupt, why);
    text.resize(kept + static_cast<size_t>(read));
    if (read == 0) text += '\n';
    size_t begin = 0;
    for (size_t end = kept; (end = text.find('\n', end)) != std::string::npos; begin = ++end) {
      const std::string_view line = Trimmed(std::string_view(text).substr(begin, end - begin));
      ++number;
      if (line.empty()) continue;
      ++items;
      if (!take(ChangeOfLine(line, incremental, fmt::format("{}, line {}: ", file.path.filename().string(), number))))
        return {};
    }
    text.erase(0, begin);
  }
  if (items == file.items) return {};
  return Damaged(file.path, fmt::format("it has {}, but the manifest says {}", CountText(items, "item"), file.items));
}

ExportFolderWriter::ExportFolderWriter(fs::path folder) : folder_(std::move(folder)), file_(nullptr, gzclose) {}

Status ExportFolderWriter::Open(const json::value& definition) {
  std::error_code error;
  fs::create_directories(folder_, error);
  locked_folder_.reset(opendir(folder_.c_str()));
  // Some file systems have no locks. If the folder cannot be opened, the steps below say why.
  if (locked_folder_ != nullptr && flock(dirfd(locked_folder_.get()), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return Fail(Errc::kAlreadyExists, "another export is writing to " + folder_.string());
  if (IsThere(folder_) && !fs::is_empty(folder_, error) && !WasInterrupted(folder_))
    return Fail(Errc::kAlreadyExists, folder_.string() + " is not empty; name a new folder");
  if (Status marked = WriteWhole(folder_ / kStartedName, ""); !marked) return marked;
  fs::create_directories(folder_ / "data", error);
  if (error) return Fail(Errc::kStorage, fmt::format("cannot create {}: {}", folder_.string(), error.message()));
  const json::value& table = MemberOf(definition, "Table");
  summary_ = {{"version", "2020-06-30"},
              {"tableArn", StringIn(table, "TableArn")},
              {"tableId", StringIn(table, "TableId")},
              {"startTime", TimeOfManifest()},
              {"manifestFilesS3Key", kFilesName},
              {"outputFormat", "DYNAMODB_JSON"},
              {"exportType", "FULL_EXPORT"}};
  return WriteWhole(folder_ / kDefinitionName, json::serialize(definition) + '\n');
}

std::string ExportFolderWriter::FileName() const { return fmt::format("data/{:06}.json.gz", files_); }

Status ExportFolderWriter::Add(const json::value& item) {
  if (file_ == nullptr) file_.reset(gzopen((folder_ / FileName()).c_str(), "wb1"));
  const std::string line = fmt::format("{{\"Item\":{}}}\n", json::serialize(item));
  if (file_ == nullptr || gzfwrite(line.data(), line.size(), 1, file_.get()) != 1)
    return Cannot("write", folder_ / FileName());
  ++items_;
  ++items_of_file_;
  return static_cast<size_t>(gztell(file_.get())) >= kDataFileBytes ? EndFile() : Status();
}

Status ExportFolderWriter::EndFile() {
  if (file_ == nullptr) return {};
  const fs::path path = folder_ / FileName();
  if (gzclose(file_.release()) != Z_OK || !SyncPath(path) || !SyncPath(path.parent_path()))
    return Cannot("write", path);
  const Result<Bytes> md5 = Md5OfFile(path);
  if (!md5) return Fail(md5.error());
  listed_ += json::serialize(json::object{{"itemCount", std::exchange(items_of_file_, 0)},
                                          {"md5Checksum", Base64Encode(*md5)},
                                          {"etag", ToHex(*md5)},
                                          {"dataFileS3Key", FileName()}}) +
             '\n';
  ++files_;
  return {};
}

Status ExportFolderWriter::Commit() {
  summary_["endTime"] = TimeOfManifest();
  summary_["itemCount"] = items_;
  Status done = EndFile();
  if (done) done = WriteWhole(folder_ / kFilesName, listed_);
  return done ? WriteWhole(folder_ / kSummaryName, json::serialize(summary_) + '\n') : done;
}

}  // namespace dynamo::ctl

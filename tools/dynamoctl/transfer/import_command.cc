#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <istream>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "common/base/net.h"
#include "common/base/small_file.h"
#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/moves/move_command.h"
#include "tools/dynamoctl/name_list.h"
#include "tools/dynamoctl/redis_keys.h"
#include "tools/dynamoctl/retries.h"
#include "tools/dynamoctl/tables/export_folder.h"
#include "tools/dynamoctl/tables/table_transfer.h"
#include "tools/dynamoctl/transfer/export_format.h"
#include "tools/dynamoctl/transfer/importer.h"
#include "tools/dynamoctl/transfer/line_reader.h"
#include "tools/dynamoctl/transfer/redis_import.h"
#include "tools/dynamoctl/transfer/row_import.h"
#include "tools/dynamoctl/transfer/store_reader.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

struct ImportArguments {
  std::string source, existing = "keep", into, type, bucket, encoding;
  TableArguments table;
  TableTransfer dynamodb;
  RemoteLogin login;
  bool follows = false;
  std::string follow_from;
  uint16_t redis_port = 6379;
  int retry_seconds = 60;
};

// A URL, or HOST:PORT unless a file has this name.
bool IsStore(const std::string& source) {
  const std::string scheme = source.substr(0, source.find("://"));
  std::error_code ignored;
  return SameWord(scheme, "http") || SameWord(scheme, "https") ||
         (ParseHostPort(source) && !std::filesystem::exists(source, ignored));
}

Result<ImportOptions> OptionsFrom(const ImportArguments& arguments) {
  ImportOptions options;
  if (arguments.existing == "replace") options.existing = Existing::kReplace;
  if (arguments.existing == "add") options.existing = Existing::kAdd;
  options.retry = std::chrono::seconds(arguments.retry_seconds);
  const size_t slash = std::min(arguments.into.find('/'), arguments.into.size());
  options.type = arguments.into.substr(0, slash);
  options.bucket = arguments.into.substr(std::min(slash + 1, arguments.into.size()));
  // As from redis/$DATABASE without that variable.
  if (arguments.into.ends_with('/') && options.bucket.empty() && options.existing != Existing::kKeep)
    return Fail(Errc::kInvalidArgument, "--into: the bucket after the slash must not be empty");
  const bool csv = !arguments.table.key.empty();
  if (csv && (options.type.empty() || options.bucket.empty())) {
    return Fail(Errc::kInvalidArgument,
                "--into must name the bucket for the rows: TYPE/BUCKET, for example siblings/carts");
  }
  return options;
}

// The share of the file that was read; 0 if its size is unknown.
class ReadShare {
 public:
  explicit ReadShare(const std::string& path) {
    std::error_code error;
    const uint64_t size = std::filesystem::file_size(path, error);
    if (!error) size_ = static_cast<double>(size);
  }
  double Of(const LineReader& lines) const { return size_ > 0 ? static_cast<double>(lines.bytes_read()) / size_ : 0; }

 private:
  double size_ = 0;
};

// Whether an object is one of those that the user has selected.
bool IsSelected(const ImportArguments& arguments, const std::string& type, const std::string& bucket) {
  if (!arguments.type.empty() && arguments.type != type) return false;
  return arguments.bucket.empty() || arguments.bucket == bucket ||
         redis::StoredBucketName(type, arguments.bucket) == bucket;
}

Status ImportLine(const ImportArguments& arguments, const std::string& where, size_t bytes, ExportLine line,
                  Importer& importer) {
  if (auto* begin = std::get_if<ExportBegin>(&line)) {
    std::erase_if(begin->types,
                  [&](const StoredType& type) { return !arguments.type.empty() && type.name != arguments.type; });
    return importer.Check(begin->types);
  }
  if (auto* bucket = std::get_if<StoredBucket>(&line)) {
    if (IsSelected(arguments, bucket->type, bucket->bucket)) return importer.Add(std::move(*bucket));
  } else if (auto* object = std::get_if<StoredObject>(&line)) {
    if (!IsSelected(arguments, object->name.type, object->name.bucket)) return {};
    return importer.Add(where, bytes, std::move(*object));
  }
  return {};
}

// Compares the objects of a file with the number in its last line.
class ExportedCount {
 public:
  void Add(const Result<ExportLine>& line) {
    if (line && std::holds_alternative<ExportBegin>(*line)) {
      if (std::exchange(begun_, true)) Miss(kNoEnd);
      objects_ = 0;
    } else if (const auto* end = line ? std::get_if<ExportEnd>(&*line) : nullptr) {
      if (end->objects != objects_) {
        Miss(fmt::format("it has {}, but had {} when it was written", CountText(objects_, "object"), end->objects));
      }
      if (end->failed > 0) Miss(fmt::format("the export could not read {}", CountText(end->failed, "object")));
      begun_ = false;
      ended_ = true;
      objects_ = 0;
    } else if (!line || std::holds_alternative<StoredObject>(*line)) {
      ++objects_;
    }
  }
  // Whether the lines were taken out of an export, without its first and last one.
  bool IsPart() const { return !begun_ && !ended_; }
  Status Finish() {
    if (begun_) Miss(kNoEnd);
    if (missing_.empty()) return {};
    return Fail(Errc::kCorrupt, "the file is incomplete: " + missing_);
  }

 private:
  static constexpr const char* kNoEnd = "the last line, with the number of objects, is missing";

  void Miss(const std::string& what) {
    if (missing_.empty()) missing_ = what;
  }

  bool begun_ = false, ended_ = false;
  uint64_t objects_ = 0;
  std::string missing_;
};

// `first`: the first line, which is none of an export.
tl::unexpected<Error> NoExport(std::string_view first, uint64_t number, const Error& error) {
  if (error.code == Errc::kUnsupported) return Fail(error);
  if (BeginsWithItems(first))
    return Fail(Errc::kInvalidArgument, fmt::format("line {} has items of a table, but {}", number, kSourcesOfTables));
  const bool json = first.starts_with('{') || first.starts_with('[');
  return Fail(Errc::kInvalidArgument, fmt::format("line {}: this file was not written by dynamoctl export: {}", number,
                                                  json ? error.message + " (jq -c writes each document on one line)"
                                                       : "for CSV, specify the key column with --key"));
}

Status ImportExport(const ImportArguments& arguments, LineReader& lines, const ReadShare& share, Importer& importer) {
  std::string text;
  ExportedCount count;
  bool found = arguments.type.empty() && arguments.bucket.empty();
  for (bool first = true;;) {
    const auto more = lines.Next(&text);
    if (!more && (first || lines.failed())) return Fail(more.error());
    if (more && !*more && first)
      return Fail(Errc::kInvalidArgument, "the file is empty; repeat the export that was to write it");
    if (more && !*more) break;
    if (more && Trimmed(text).empty()) continue;
    importer.progress().Step(share.Of(lines));
    auto line = more ? ParseExportLine(text) : Result<ExportLine>(Fail(more.error()));
    if (std::exchange(first, false) && !line) return NoExport(Trimmed(text), lines.number(), line.error());
    count.Add(line);
    const auto* object = line ? std::get_if<StoredObject>(&*line) : nullptr;
    found = found || (object != nullptr && IsSelected(arguments, object->name.type, object->name.bucket));
    const std::string where = fmt::format("line {}", lines.number());
    Status state = line ? ImportLine(arguments, where, text.size(), std::move(*line), importer)
                        : importer.AddFailure(more ? where : "", line.error().message);
    if (!state) return state;
  }
  if (count.IsPart())
    importer.Report("The file has no header or trailer line, so it was treated as part of an export.");
  if (!found) importer.Report("No objects in the file match --type and --bucket.");
  return count.Finish();
}

// Such a file begins with a name and the digits of a version. A pipe cannot be read twice.
bool IsRedisSnapshot(const std::string& path) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return false;
  std::string head(7, '\0');
  std::ifstream(path, std::ios::binary).read(head.data(), static_cast<std::streamsize>(head.size()));
  return head == "REDIS00" || head == "VALKEY0";
}

Status ImportFile(const Settings& settings, const ImportArguments& arguments, Importer& importer) {
  std::ifstream file;
  std::istream* in = settings.in;
  if (arguments.source != "-") {
    file.open(arguments.source, std::ios::binary);
    // An address may have a password.
    if (const size_t scheme = arguments.source.find("://"); !file && scheme != std::string::npos) {
      return Fail(Errc::kInvalidArgument,
                  fmt::format("cannot import from {}://; use http://, https://, redis://, rediss:// or dynamodb://",
                              arguments.source.substr(0, scheme)));
    }
    if (!file) {
      return Fail(Errc::kNotFound, fmt::format("cannot read {}: {}", arguments.source, std::strerror(errno)));
    }
    in = &file;
  }
  if (in == &file && IsRedisSnapshot(arguments.source)) {
    return Fail(
        Errc::kInvalidArgument,
        fmt::format("{} is a Redis snapshot: load it into a redis-server, then import redis://HOST", arguments.source));
  }
  LineReader lines(in, in == &file ? arguments.source : "standard input");
  if (!arguments.encoding.empty()) {
    if (Status set = lines.SetEncoding(arguments.encoding); !set) return set;
  }
  const ReadShare share(arguments.source);
  if (arguments.table.key.empty()) return ImportExport(arguments, lines, share, importer);
  return ImportRows(arguments.table, lines, [&] { return share.Of(lines); }, importer);
}

Status ImportStore(const ImportArguments& arguments, const admin::Endpoint& source, Importer& importer) {
  ObjectClient client(source);
  if (Status up = client.Ping(); !up) return up;
  Retries retries{std::chrono::seconds(arguments.retry_seconds)};
  const bool one_bucket = !arguments.bucket.empty();
  Visitor visitor;
  visitor.types = [&importer](const std::vector<StoredType>& types) { return importer.Check(types); };
  visitor.bucket = [&importer](StoredBucket bucket) { return importer.Add(std::move(bucket)); };
  bool found = arguments.type.empty() && !one_bucket;
  visitor.key = [&importer, &found, one_bucket](const ObjectName& name, const std::string& datatype, double share) {
    found = true;
    importer.progress().Step(one_bucket ? share : 0);
    return importer.Copy(name, datatype);
  };
  visitor.gap = [&importer](const std::string& where) { return importer.AddFailure(where, kListedInPart); };
  const std::string type = arguments.type.empty() ? "default" : arguments.type;
  if (arguments.type.empty() && client.GetProperties(std::string(redis::kBucketType), ""))
    importer.Report("Only the bucket type 'default' is read. To copy Redis keys, use --type redis.");
  if (arguments.type.empty() && client.GetProperties(std::string(redis::kConsistentBucketType), ""))
    importer.Report("To copy the Redis databases 100 to 115, use --type redis-consistent.");
  Status visited = Visit(client, retries, {{type}, arguments.bucket}, visitor);
  if (visited && !found) importer.Report("No objects in the source match --type and --bucket.");
  return visited;
}

void PrintCounts(const Settings& settings, const ImportCounts& counts, std::string_view noun) {
  if (settings.json()) {
    json::object all{
        {"written", counts.written}, {"unchanged", counts.unchanged}, {"kept", counts.kept}, {"failed", counts.failed}};
    if (counts.expired > 0) all["expired"] = counts.expired;
    if (counts.gone > 0) all["gone"] = counts.gone;
    if (counts.deleted > 0) all["deleted"] = counts.deleted;
    *settings.out << json::serialize(all) << '\n';
    return;
  }
  *settings.out << fmt::format("Imported {}", CountText(counts.written, noun));
  if (counts.deleted > 0) *settings.out << fmt::format("; {} deleted", counts.deleted);
  if (counts.unchanged > 0) *settings.out << fmt::format("; {} already existed", counts.unchanged);
  if (counts.kept > 0) {
    *settings.out << fmt::format("; {} (see --existing)", CountText(counts.kept, "has another value and keeps it",
                                                                    "have another value and keep it"));
  }
  if (counts.expired > 0) *settings.out << fmt::format("; {} expired since the export", counts.expired);
  if (counts.gone > 0)
    *settings.out << fmt::format("; {} deleted or expired at the source during the import", counts.gone);
  if (counts.failed > 0) *settings.out << fmt::format("; {} failed", counts.failed);
  *settings.out << '\n';
}

// Prints what was imported, and returns the error that the command ends with.
Status Conclude(const Settings& settings, const ImportCounts& counts, const Status& state,
                const std::string& noun = "object") {
  if (state || counts.written + counts.unchanged + counts.kept + counts.deleted + counts.failed > 0)
    PrintCounts(settings, counts, noun);
  if (!state && IsTransient(state.error().code)) {
    return Fail(state.error().code, state.error().message + "\n  Run the same command again to resume; " + noun +
                                        "s that were already imported are skipped.");
  }
  if (!state) return state;
  if (counts.failed == 0) return {};
  return Fail(Errc::kCorrupt, "the import is incomplete: see the messages above");
}

// The port for clients of Redis of the node that the command talks to, with the same user.
Result<RedisAddress> RedisPortOf(const Settings& settings, uint16_t port) {
  auto server = admin::ParseAddress(settings.http.url);
  if (!server) return Fail(server.error());
  server->port = port;
  const std::string& file = settings.http.with.password_file;
  auto password = file.empty() ? std::string() : ReadPassword(file);
  if (!password) return Fail(password.error());
  RedisAddress address{*std::move(server), {}, settings.http.with.user, *std::move(password), {}};
  address.tls.ca_file = settings.http.with.ca_file;
  return address;
}

// Of TYPE/DATABASE. nullopt: it names none that clients can select.
std::optional<int> SelectableDatabase(std::string_view name) {
  const size_t slash = name.find('/');
  if (slash == std::string_view::npos) return std::nullopt;
  const std::optional<int> database = redis::DatabaseNamed(name.substr(0, slash), name.substr(slash + 1));
  return database == redis::kScriptsDatabase ? std::nullopt : database;
}

Status ImportFromRedis(const Settings& settings, const ImportArguments& arguments, RedisAddress source) {
  if (arguments.existing == "add" || !(arguments.type + arguments.bucket + arguments.table.key).empty()) {
    return Fail(Errc::kInvalidArgument, "--type, --bucket, --key and --existing add are for other sources than Redis");
  }
  const std::optional<int> into = SelectableDatabase(arguments.into);
  if (!arguments.into.empty() && (!into || !source.database)) {
    return Fail(Errc::kInvalidArgument,
                "Redis keys are imported into the database with the same number, unless both the address and --into "
                "name one database, as in redis://HOST/0 --into redis-consistent/100");
  }
  source.tls = arguments.login.Tls(settings);
  if (!arguments.login.user.empty()) source.user = arguments.login.user;
  if (!arguments.login.password_file.empty()) {
    auto password = ReadPassword(arguments.login.password_file);
    if (!password) return Fail(password.error());
    source.password = *std::move(password);
  }
  auto target = RedisPortOf(settings, arguments.redis_port);
  if (!target) return Fail(target.error());
  const std::string type(redis::TypeOfDatabase(into.value_or(0)));
  // This import also works where only the Redis port can be reached.
  if (Status open = CheckSiteState(ObjectClient(settings.http).GetProperties(type, ""), type, /*writes=*/true);
      !open && !IsTransient(open.error().code))
    return open;
  const RedisImport import{std::move(source), *std::move(target),
                           arguments.existing == "replace" ? Existing::kReplace : Existing::kKeep,
                           std::chrono::seconds(arguments.retry_seconds), into};
  ImportCounts counts;
  const Status done = ImportRedis(settings, import, &counts);
  return Conclude(settings, counts, done);
}

// Finds out what the rows become: objects, counters or sets.
Status SetDatatype(const Settings& settings, ImportArguments* arguments, ImportOptions* options) {
  if (arguments->table.key.empty()) return {};
  arguments->table.of_redis = NamesRedisKey(StoredName({options->type, options->bucket, {}}));
  arguments->table.siblings = options->existing == Existing::kAdd && !arguments->table.of_redis;
  ObjectClient client(settings.http);
  const auto type = Retries(options->retry).Run([&] { return ReadType(client, options->type); });
  if (!type && type.error().code == Errc::kNotFound) {
    const char* how = ", for counters or sets with --datatype";
    if (redis::HasDatabases(options->type)) how = " --policy consistent";
    return Fail(Errc::kNotFound,
                fmt::format("{}; create it with dynamoctl type create {}{}", type.error().message, options->type, how));
  }
  // A user may write objects, and not read the properties of their type.
  arguments->table.consistent = type && type->consistent;
  if (!type || type->datatype.empty()) return {};
  arguments->table.datatype = type->datatype;
  if (arguments->table.value.empty()) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("the bucket type {} has the data type {}: name the column with the {} "
                            "with --value",
                            options->type, type->datatype, type->datatype == "counter" ? "numbers" : "elements"));
  }
  if (type->datatype == "counter") return {};
  if (options->existing == Existing::kReplace) {
    return Fail(Errc::kInvalidArgument,
                "--existing replace: rows only add elements to a set; delete the old sets first");
  }
  options->existing = Existing::kAdd;
  return {};
}

Status ImportAndFollow(const Settings& settings, const ImportArguments& arguments) {
  const bool from_exports = !arguments.follow_from.empty();
  if (IsTableUrl(arguments.source) == from_exports) {
    return Fail(Errc::kInvalidArgument,
                "--follow takes a running table, as in import dynamodb://HOST/TABLE --follow; to begin with exports, "
                "write import EXPORTS --follow-from dynamodb://HOST/TABLE");
  }
  const MoveWish wish{Side::kRemote, from_exports ? MoveWish::Base::kExports : MoveWish::Base::kScan,
                      arguments.existing == "replace"};
  MoveOrder order{wish, arguments.login.At(from_exports ? arguments.follow_from : arguments.source, settings),
                  arguments.dynamodb, std::chrono::seconds(arguments.retry_seconds)};
  if (from_exports) order.exports = arguments.login.At(arguments.source, settings);
  return MoveTables(settings, order);
}

Status ImportIntoTable(const Settings& settings, const ImportArguments& arguments) {
  if (arguments.existing == "add" ||
      !(arguments.into + arguments.type + arguments.bucket + arguments.table.key + arguments.table.value).empty())
    return Fail(Errc::kInvalidArgument,
                fmt::format("--into, --type, --bucket, --key, --value and --existing add are not for tables; {}",
                            kSourcesOfTables));
  if (arguments.follows) return ImportAndFollow(settings, arguments);
  const auto options = OptionsFrom(arguments);
  if (!options) return Fail(options.error());
  TableTransfer transfer = arguments.dynamodb;
  transfer.guard = std::bind_front(CheckDisturbsNoMove, options->existing);
  ImportCounts counts;
  const Status done =
      ImportTable(settings, transfer, arguments.login.At(arguments.source, settings), *options, &counts);
  return Conclude(settings, counts, done, "item");
}

Status Import(const Settings& settings, ImportArguments arguments) {
  const bool of_table = (arguments.table.key.empty() && IsTableSource(arguments.source)) ||
                        !arguments.dynamodb.table.empty() || arguments.follows;
  const bool of_server = IsStore(arguments.source) || arguments.source.find("://") != std::string::npos;
  if (!arguments.encoding.empty() && (of_table || of_server))
    return Fail(Errc::kInvalidArgument, "--encoding is only for CSV and for the file of an export");
  if (of_table) return ImportIntoTable(settings, arguments);
  if (arguments.dynamodb.rate > 0) return Fail(Errc::kInvalidArgument, "--rate is only for tables");
  if (arguments.dynamodb.ignores_order) return Fail(Errc::kInvalidArgument, "--ignore-order is only for tables");
  auto redis = ParseRedisUrl(arguments.source);
  if (!redis) return Fail(redis.error());
  if (*redis) return ImportFromRedis(settings, arguments, *std::move(*redis));
  auto options = OptionsFrom(arguments);
  if (!options) return Fail(options.error());
  const auto clock_ahead = ObjectClient(settings.http).ClockAhead();
  if (!clock_ahead) return Fail(clock_ahead.error());
  options->clock_ahead = *clock_ahead;
  if (Status set = SetDatatype(settings, &arguments, &*options); !set) return set;
  std::optional<admin::Endpoint> source;
  if (IsStore(arguments.source)) source = arguments.login.At(arguments.source, settings);
  WarnOfNoDatabase(settings, arguments.type, arguments.bucket);
  Importer importer(settings, *options, source);
  const Status read = source ? ImportStore(arguments, *source, importer) : ImportFile(settings, arguments, importer);
  const Status written = importer.Finish();
  importer.progress().Clear();
  return Conclude(settings, importer.counts(), written ? read : written);
}

}  // namespace

void AddImportCommand(CLI::App& app, const Settings* settings, Chosen* chosen) {
  const auto arguments = std::make_shared<ImportArguments>();
  CLI::App* command = app.add_subcommand(
      "import", "Import from an export, a CSV file or a running Riak, Redis or DynamoDB server; safe to repeat");
  command
      ->add_option("source", arguments->source,
                   "File to read; -: standard input; http://HOST:8098: a Riak node or a node of another cluster; "
                   "redis://HOST[:PORT][/DATABASE] or rediss://: a Redis server; a folder or s3://BUCKET/PREFIX: "
                   "exports of a table; "
                   "dynamodb://HOST[:PORT]/TABLE or dynamodbs://: a running table")
      ->required();
  command
      ->add_option("--existing", arguments->existing,
                   "What to do with an object that exists with another value: keep it, replace it, or add the imported "
                   "values as siblings")
      ->check(CLI::IsMember({"keep", "replace", "add"}))
      ->capture_default_str();
  command->add_option("--into", arguments->into,
                      "Where to write: TYPE or TYPE/BUCKET; default: the names in the source. Required for CSV");
  command->add_option("--type", arguments->type,
                      "Bucket type to read; default: all types from a file, the type 'default' from a node");
  command->add_option("--bucket", arguments->bucket, "Bucket to read; default: all buckets");
  command->add_option("--encoding", arguments->encoding,
                      "Encoding of the file, such as windows-1252 or UTF-16; iconv -l lists the names; default: UTF-8");
  for (const char* name : {"--into", "--type", "--bucket", "--encoding"}) RefuseEmpty(command->get_option(name));
  command->add_option("--key", arguments->table.key,
                      "Name of the key column; the file is then read as CSV with a header");
  command->add_option(
      "--value", arguments->table.value,
      "Column with the values; default: all columns except the key column, as a JSON document. Required for "
      "counters (whole numbers) and sets (each row adds an element)");
  command
      ->add_option("--content-type", arguments->table.content_type, "Content type of the values in the column --value")
      ->capture_default_str()
      ->each([arguments](const std::string&) { arguments->table.has_content_type = true; });
  command->add_option("--quotes", arguments->table.csv.quotes,
                      "Whether CSV fields can be quoted (yes) or quotes are literal characters (no); default: detected "
                      "from the start of the file");
  command->add_option("--escapes", arguments->table.csv.escapes,
                      "Whether a backslash in CSV begins an escape sequence such as \\\" or \\n (yes) or is a literal "
                      "character (no); default: detected from the start of the file");
  AddRemoteLoginOptions(command, &arguments->login);
  command
      ->add_option("--redis-port", arguments->redis_port,
                   "Redis port of the node given by --http; used to import Redis keys")
      ->envname("DYNAMO_REDIS_PORT")
      // Kubernetes sets the variable to tcp://ADDRESS:PORT for a Service called dynamo-redis.
      ->transform(
          [](const std::string& port) { return port.starts_with("tcp://") ? port.substr(port.rfind(':') + 1) : port; })
      ->capture_default_str();
  AddTableOptions(command, &arguments->dynamodb, "Table for the items; default: the name in the source");
  command->add_flag("--ignore-order", arguments->dynamodb.ignores_order,
                    "For a table: import exports despite a gap, a step back in time or another source table, and skip "
                    "none that was imported before");
  CLI::Option* follow = command->add_flag(
      "--follow", arguments->follows, "For a running table: copy it, and then apply its stream until that is disabled");
  follow->excludes("--ignore-order");
  RefuseEmpty(command->add_option("--follow-from", arguments->follow_from,
                                  "For exports: import them, and then apply the stream of this running table"))
      ->excludes("--ignore-order");
  AddPatternsOption(command, &arguments->dynamodb)->needs(follow)->excludes("--follow-from");
  const CLI::Option* retry =
      AddRetryOption(command, &arguments->retry_seconds, "How long to retry while a node does not respond");
  command->callback([=] {
    if (!arguments->follow_from.empty()) arguments->follows = true;
    if (arguments->follows && retry->count() == 0) arguments->retry_seconds = kRetrySecondsPerMove;
    *chosen = [=] { return Import(*settings, *arguments); };
  });
}

}  // namespace dynamo::ctl

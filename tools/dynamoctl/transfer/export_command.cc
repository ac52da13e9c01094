#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <iostream>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "common/admin/client.h"
#include "common/base/text.h"
#include "node/core/version/ordered_bucket.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/moves/move_command.h"
#include "tools/dynamoctl/name_list.h"
#include "tools/dynamoctl/ordered_work.h"
#include "tools/dynamoctl/output_file.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/progress.h"
#include "tools/dynamoctl/redis_keys.h"
#include "tools/dynamoctl/retries.h"
#include "tools/dynamoctl/tables/log_export.h"
#include "tools/dynamoctl/tables/table_transfer.h"
#include "tools/dynamoctl/transfer/export_format.h"
#include "tools/dynamoctl/transfer/store_reader.h"

namespace dynamo::ctl {
namespace {

constexpr size_t kReadsAtOnce = 64;

struct ExportArguments {
  std::string file = "-", type, bucket;
  TableTransfer dynamodb;
  std::string at, since;
  bool follows = false, only_changes = false, names_port = false;
  std::string existing = "keep";
  RemoteLogin login;
  int retry_seconds = 60;
};

// The line of one object, or what became of it.
struct ReadLine {
  ObjectName name;
  std::string line;  // Empty: the object has been deleted.
  std::optional<Error> error;
  size_t bytes = 0;
};

// Another cluster can lack some types, whose objects would be missing in the file.
Status CheckSameCluster(const Settings& settings, const admin::Topology& topology) {
  const auto read = ObjectClient(settings.http).Get({"default", "any", "any"});
  // If the node cannot read, the export tells why.
  const std::string node = read ? read->coordinator : "";
  const auto is_node = [&node](const admin::Member& member) { return member.id == node; };
  if (node.empty() || std::ranges::any_of(topology.members, is_node)) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("--http {} and --admin {} belong to different clusters: name two ports of one cluster, or "
                          "export one type with --type",
                          settings.http.url, settings.admin.url));
}

Result<Selection> SelectionOf(const Settings& settings, const ExportArguments& arguments) {
  if (Status up = ObjectClient(settings.http).Ping(); !up) return Fail(up.error());
  if (!arguments.type.empty()) return Selection{{arguments.type}, arguments.bucket};
  if (!arguments.bucket.empty()) return Selection{{"default"}, arguments.bucket};
  // The HTTP API does not list types.
  const auto topology = admin::Client(settings.admin).GetTopology();
  if (!topology) {
    return Fail(
        topology.error().code,
        fmt::format("cannot get the bucket types from the admin port: {}; to export one type, name it with --type",
                    topology.error().message));
  }
  if (Status same = CheckSameCluster(settings, *topology); !same) return Fail(same.error());
  Selection selection;
  for (const auto& type : topology->types) {
    if (type.name != kTablesType || type.policy != "consistent") {
      selection.types.push_back(type.name);
    } else {
      *settings.err << "dynamoctl: warning: this export has no tables of the DynamoDB API; export each with --table\n";
    }
  }
  return selection;
}

// Writes the selected objects to a stream.
class Exporter {
 public:
  Exporter(const Settings& settings, const ExportArguments& arguments, std::ostream& out)
      : settings_(settings),
        out_(out),
        retries_(std::chrono::seconds(arguments.retry_seconds)),
        progress_(&out == &std::cout && ::isatty(STDOUT_FILENO) != 0 ? nullptr : settings.terminal, "objects"),
        reads_(
            kReadsAtOnce, [&settings] { return ObjectClient(settings.http); },
            [this](ReadLine read) { Take(std::move(read)); }) {}

  // Returns the first error that ends the export. Objects that cannot be read are named on the way.
  Status Run(const Selection& selection) {
    ObjectClient client(settings_.http);
    const bool one_bucket = !selection.bucket.empty();
    Visitor visitor;
    visitor.types = [this](std::vector<StoredType> types) -> Status {
      out_ << ToJson(ExportBegin{std::move(types)}) << '\n';
      return {};
    };
    visitor.bucket = [this](StoredBucket bucket) {
      // In the order of the objects.
      reads_.Add("", 0, [line = ToJson(ExportLine(std::move(bucket)))](ObjectClient&) {
        return ReadLine{{}, line, std::nullopt, line.size()};
      });
      return state_;
    };
    visitor.key = [this, one_bucket](ObjectName name, const std::string& datatype, double share) {
      progress_.Step(one_bucket ? share : 0);
      reads_.Add(name.key, 0, [this, name, datatype](ObjectClient& reader) { return Read(reader, name, datatype); });
      return state_;
    };
    visitor.gap = [this](const std::string& where) {
      progress_.Clear();
      *settings_.err << fmt::format("dynamoctl: {}: {}\n", where, kListedInPart);
      has_gap_ = true;
      return state_;
    };
    Status visited = Visit(client, retries_, selection, visitor);
    reads_.Finish();
    if (!state_) return state_;
    if (!visited) return visited;
    // Without its last line, the file is known to be incomplete.
    if (has_gap_ && end_.failed == 0) return Fail(Errc::kQuorumUnmet, kListedInPart);
    out_ << ToJson(end_) << '\n';
    return {};
  }

  const ExportEnd& end() const { return end_; }

 private:
  ReadLine Read(ObjectClient& reader, const ObjectName& name, const std::string& datatype) {
    const auto object = retries_.RunForKey([&] { return ReadObject(reader, name, datatype); });
    if (!object) return {name, "", object.error(), 0};
    if (!*object) return {name, "", std::nullopt, 0};
    std::string line = ToJson(**object);
    const size_t bytes = line.size();
    return {name, std::move(line), std::nullopt, bytes};
  }

  void Take(ReadLine read) {
    if (!state_) return;
    if (read.error && IsTransient(read.error->code)) {
      state_ = Fail(*read.error);
    } else if (read.error) {
      progress_.Clear();
      PrintMessage(*settings_.err, fmt::format("{}: {}", LineText(read.name), read.error->message));
      ++end_.failed;
    } else if (!read.line.empty()) {
      out_ << read.line << '\n';
      if (!out_) state_ = Fail(Errc::kStorage, fmt::format("cannot write the output: {}", std::strerror(errno)));
      // Lines of buckets have no key.
      if (!read.name.key.empty()) ++end_.objects;
    }
  }

  const Settings& settings_;
  std::ostream& out_;
  Retries retries_;
  Progress progress_;
  Status state_;
  ExportEnd end_;
  bool has_gap_ = false;
  OrderedWork<ObjectClient, ReadLine> reads_;  // Last, since its threads use the others.
};

Status ExportTo(const Settings& settings, const ExportArguments& arguments, const Selection& selection,
                std::ostream& out, ExportEnd* end) {
  Exporter exporter(settings, arguments, out);
  const Status done = exporter.Run(selection);
  *end = exporter.end();
  if (!done) return Fail(done.error().code, fmt::format("the export is incomplete: {}", done.error().message));
  if (end->failed == 0) return {};
  return Fail(Errc::kCorrupt,
              fmt::format("the export is incomplete: {} could not be read", CountText(end->failed, "object")));
}

// While it exists, new files and folders are for their owner alone.
class PrivateFiles {
 public:
  PrivateFiles() = default;
  ~PrivateFiles() { ::umask(before_); }
  PrivateFiles(const PrivateFiles&) = delete;
  PrivateFiles& operator=(const PrivateFiles&) = delete;

 private:
  const mode_t before_ = ::umask(S_IRWXG | S_IRWXO);
};

// A URL must never become the name of a folder on this host.
Status ExportToUrl(const Settings& settings, const ExportArguments& arguments) {
  if (arguments.dynamodb.table.empty())
    return Fail(Errc::kInvalidArgument, "only a table can be exported to a URL: name it with --table, or name a file");
  if (arguments.dynamodb.rate > 0) return Fail(Errc::kInvalidArgument, "--rate is only for a folder on this host");
  if (arguments.names_port)
    return Fail(Errc::kInvalidArgument,
                "the cluster that --admin names writes an export to a URL; omit --dynamodb-port");
  return ExportFromLog(settings, {arguments.dynamodb.table, arguments.file, arguments.at, arguments.since},
                       std::chrono::seconds(arguments.retry_seconds));
}

Status ExportAndFollow(const Settings& settings, const ExportArguments& arguments) {
  if (!arguments.follows || !IsTableUrl(arguments.file)) {
    return Fail(
        Errc::kInvalidArgument,
        "an export into a running table needs both its URL and --follow: export dynamodb://HOST/TABLE --follow");
  }
  const MoveWish wish{Side::kStore, arguments.only_changes ? MoveWish::Base::kEndedImport : MoveWish::Base::kScan,
                      arguments.existing == "replace"};
  return MoveTables(settings, {wish, arguments.login.At(arguments.file, settings), arguments.dynamodb,
                               std::chrono::seconds(arguments.retry_seconds)});
}

Status Export(const Settings& settings, const ExportArguments& arguments) {
  if (arguments.follows || IsTableUrl(arguments.file)) return ExportAndFollow(settings, arguments);
  if (arguments.dynamodb.rate > 0 && arguments.dynamodb.table.empty())
    return Fail(Errc::kInvalidArgument, "--rate requires --table");
  if (arguments.file.contains("://")) return ExportToUrl(settings, arguments);
  if (!arguments.at.empty() || !arguments.since.empty()) {
    return Fail(Errc::kInvalidArgument,
                "with --at or --since, the nodes write the export from their log: name "
                "s3://BUCKET/PREFIX, or file:///FOLDER that all nodes see");
  }
  const PrivateFiles private_files;
  if (!arguments.dynamodb.table.empty())
    return ExportTable(settings, arguments.dynamodb, arguments.file, std::chrono::seconds(arguments.retry_seconds));
  const auto selection = SelectionOf(settings, arguments);
  if (!selection) return Fail(selection.error());
  WarnOfNoDatabase(settings, arguments.type, arguments.bucket);
  ExportEnd end;
  if (arguments.file == "-" || IsStandardOutput(arguments.file)) {
    return ExportTo(settings, arguments, *selection, *settings.out, &end);
  }
  OutputFile file(arguments.file);
  if (Status opened = file.Open(); !opened) return opened;
  if (Status done = ExportTo(settings, arguments, *selection, file.stream(), &end); !done) {
    return Fail(done.error().code,
                fmt::format("{}; the partial export is in {}", done.error().message, file.incomplete_path()));
  }
  if (Status stored = file.Commit(); !stored) return stored;
  *settings.out << (settings.json()
                        ? ToJson(end)
                        : fmt::format("Exported {} to {}", CountText(end.objects, "object"), arguments.file))
                << '\n';
  return {};
}

}  // namespace

void AddExportCommand(CLI::App& app, const Settings* settings, Chosen* chosen) {
  const auto arguments = std::make_shared<ExportArguments>();
  CLI::App* command = app.add_subcommand(
      "export", "Export all data, a bucket type or a bucket as JSON lines, which dynamoctl import can read");
  command
      ->add_option("file", arguments->file,
                   "File to write; until it is complete, its name ends in .incomplete; -: standard output. For a "
                   "table: a folder, or s3://BUCKET/PREFIX or file:///FOLDER, which the nodes write from their log; "
                   "with --follow: dynamodb://HOST[:PORT]/TABLE")
      ->capture_default_str();
  command->add_option("--type", arguments->type,
                      "Bucket type; default: all types, or the type 'default' if --bucket is given");
  command->add_option("--bucket", arguments->bucket, "Bucket; default: all buckets");
  for (const char* selection : {"--type", "--bucket"}) RefuseEmpty(command->get_option(selection));
  AddTableOptions(command, &arguments->dynamodb,
                  "Table to export in the format of DynamoDB; the output is then a folder");
  command->get_option("--table")->excludes("--type", "--bucket");
  RefuseEmpty(command->add_option("--at", arguments->at,
                                  "For a table and a URL: the time to export, such as 2027-01-04T14:02:59Z or seconds "
                                  "since 1970; default: now"))
      ->needs("--table");
  RefuseEmpty(command->add_option("--since", arguments->since,
                                  "For a table and a URL: export only the changes after this time"))
      ->needs("--table");
  CLI::Option* follow =
      command->add_flag("--follow", arguments->follows,
                        "Copy a table into one at another server, and then apply its stream until that is disabled");
  follow->excludes("--type", "--bucket", "--at", "--since");
  command
      ->add_flag("--changes-only", arguments->only_changes,
                 "Copy nothing, and apply the changes since the end of import --follow")
      ->needs(follow);
  command
      ->add_option("--existing", arguments->existing,
                   "replace: the other table may have items, which are overwritten or deleted")
      ->check(CLI::IsMember({"keep", "replace"}))
      ->needs(follow);
  AddPatternsOption(command, &arguments->dynamodb)->needs(follow);
  AddRemoteLoginOptions(command, &arguments->login);
  for (const char* name : {"--source-password-file", "--source-tls-cert"}) command->get_option(name)->needs(follow);
  const CLI::Option* retry =
      AddRetryOption(command, &arguments->retry_seconds, "How long to retry while the node does not respond");
  command->callback([=] {
    arguments->names_port = command->count("--dynamodb-port") > 0;
    if (arguments->follows && retry->count() == 0) arguments->retry_seconds = kRetrySecondsPerMove;
    *chosen = [=] { return Export(*settings, *arguments); };
  });
}

}  // namespace dynamo::ctl

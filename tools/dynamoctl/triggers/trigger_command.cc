// dynamoctl trigger. Where Lambda's CreateEventSourceMapping has a field, the option has its name and its default.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <boost/json/serialize.hpp>
#include <set>

#include "common/admin/log_window.h"
#include "common/base/small_file.h"
#include "node/core/table/definition.h"
#include "tools/dynamoctl/access/remote_login.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/triggers/trigger.h"

namespace dynamo::ctl {
namespace {

constexpr std::chrono::seconds kRetryAtStart{60};
// AWS's runtime interface emulator, which has this path alone, crashes at a second request beside the first.
constexpr std::string_view kPathOfTheEmulator = "/2015-03-31/functions/function/invocations";

struct TriggerArguments {
  std::string table, name, url, format = "Lambda", starting_position;
  std::vector<std::string> filters, headers;
  std::string headers_folder, ca_file;
  RemoteLogin login;
  size_t batch_size = 100, lanes = 1;
  std::optional<size_t> concurrency;
  int window_seconds = 0, timeout_seconds = 30;
  RetryRules retries;
  bool reports_item_failures = false;
  uint16_t dynamodb_port = 8000;
  std::string metrics_address = "127.0.0.1";
  int metrics_port = 0;
  bool redrives = false, lists_failed = false, discards_failed = false;
};

Result<ReceiverAddress> ReceiverOf(const TriggerArguments& arguments) {
  if (arguments.url.empty()) return Fail(Errc::kInvalidArgument, "--url must name the receiver");
  Result<ReceiverAddress> address = ParseReceiverUrl(arguments.url);
  if (!address) return Fail(Errc::kInvalidArgument, "--url: " + address.error().message);
  Result<http::Headers> headers = ReadHeaders(arguments.headers, arguments.headers_folder);
  if (!headers) return Fail(std::move(headers.error()));
  address->headers = *std::move(headers);
  Result<std::string> authorities = arguments.ca_file.empty() ? "" : ReadSmallFile(arguments.ca_file);
  if (!authorities) return Fail(std::move(authorities.error()));
  address->authorities = *std::move(authorities);
  address->timeout = std::chrono::seconds(arguments.timeout_seconds);
  address->rules = {SameWord(arguments.format, "Lambda") ? EventFormat::kLambda : EventFormat::kCloudEvents,
                    arguments.reports_item_failures};
  if (address->rules.format == EventFormat::kCloudEvents && arguments.reports_item_failures)
    return Fail(Errc::kInvalidArgument, "--report-batch-item-failures needs the format Lambda");
  return address;
}

Result<TriggerRules> RulesOf(const TriggerArguments& arguments) {
  Result<ReceiverAddress> receiver = ReceiverOf(arguments);
  if (!receiver) return Fail(std::move(receiver.error()));
  Result<EventFilter> filter = EventFilter::Parse(arguments.filters);
  if (!filter) return Fail(std::move(filter.error()));
  const size_t batch_size = receiver->rules.format == EventFormat::kLambda ? arguments.batch_size : 1;
  const size_t concurrency =
      arguments.concurrency.value_or(receiver->target.starts_with(kPathOfTheEmulator) ? 1 : SIZE_MAX);
  return TriggerRules{*std::move(receiver),
                      *std::move(filter),
                      arguments.retries,
                      batch_size,
                      std::chrono::seconds(arguments.window_seconds),
                      arguments.lanes,
                      concurrency};
}

// The table whose changes are sent, and the state table.
struct TriggerTables {
  StreamReader::Options stream;
  TableAddress state;
};

Result<TriggerTables> TablesOf(const Settings& settings, const TriggerArguments& arguments, Retries* retries) {
  std::optional<TableAddress> elsewhere;
  if (IsTableUrl(arguments.table)) {
    Result<TableAddress> address = AddressOfSource(arguments.login.At(arguments.table, settings));
    if (!address) return Fail(std::move(address.error()));
    elsewhere = *std::move(address);
  } else if (!table::IsValidName(arguments.table)) {
    return Fail(Errc::kInvalidArgument, "TABLE must be the name of a table, or dynamodb://HOST[:PORT]/TABLE");
  }
  const std::string name = elsewhere ? elsewhere->table : arguments.table;
  const std::string state_name = fmt::format("{}.trigger.{}", name, arguments.name);
  if (!table::IsValidName(state_name)) {
    return Fail(Errc::kInvalidArgument,
                "--name takes letters, digits, dots, dashes and underscores, and "
                "TABLE.trigger.NAME may have 255 characters");
  }
  Result<TableAddress> state = AddressInStore(settings, arguments.dynamodb_port, state_name, retries);
  if (!state) return Fail(std::move(state.error()));
  TriggerTables tables{{elsewhere.value_or(*state), elsewhere ? elsewhere->server.authority() : "", {}}, *state};
  tables.stream.table.table = name;
  if (!arguments.starting_position.empty()) {
    tables.stream.start =
        SameWord(arguments.starting_position, "LATEST") ? StartingPosition::kLatest : StartingPosition::kTrimHorizon;
  }
  return tables;
}

// A mistyped command leaves no state table.
Status PrepareStateTable(const TriggerTables& tables, Retries* retries) {
  TableClient client(&tables.state, retries);
  if (const auto there = client.Call("DescribeTable"); !there && there.error().code == Errc::kNotFound) {
    StreamClient streams(tables.stream.table);
    if (const auto stream = retries->Run([&streams] { return streams.EnabledStream(); }); !stream)
      return Fail(stream.error());
    if (!tables.stream.start) return Fail(NoStartingPosition());
  }
  Status ensured = EnsureStateTable(&client);
  if (!ensured && ExceptionOf(ensured.error()) == "AccessDeniedException") {
    ensured.error().message += fmt::format(
        "\n  A trigger needs dynamodb.read on its table, and dynamodb.read, dynamodb.write and dynamodb.manage on {}.",
        tables.state.table);
  }
  return ensured;
}

Status RunUntilStopped(const Settings& settings, const TriggerArguments& arguments) {
  Result<TriggerRules> rules = RulesOf(arguments);
  if (!rules) return Fail(std::move(rules.error()));
  Retries retries(kRetryAtStart);
  const Result<TriggerTables> tables = TablesOf(settings, arguments, &retries);
  if (!tables) return Fail(tables.error());
  if (Status prepared = PrepareStateTable(*tables, &retries); !prepared) return prepared;
  return RunTrigger({arguments.name, tables->stream, tables->state, *std::move(rules), arguments.metrics_address,
                     arguments.metrics_port},
                    settings.err);
}

// ---- Failed records

Status ListFailed(const Settings& settings, FailedRecords* stored) {
  return stored->Visit([&settings](const FailedRecord& failed) {
    return PrintJson(settings, boost::json::object{{"failedAt", admin::MomentText(failed.failed_us / 1000)},
                                                   {"reason", failed.reason},
                                                   {"record", ParseDocument(failed.record.json).value_or(nullptr)}});
  });
}

Status DiscardFailed(const Settings& settings, FailedRecords* stored) {
  uint64_t discarded = 0;
  const Status done = stored->Visit(
      [&](const FailedRecord& failed) { return stored->Delete(failed).map([&discarded] { ++discarded; }); });
  if (settings.json()) return done ? PrintJson(settings, boost::json::object{{"discarded", discarded}}) : done;
  *settings.out << fmt::format("Discarded {}\n", CountText(discarded, "failed record"));
  return done;
}

// After a record that fails again, the later ones of its key stay, too.
Status Redrive(const Settings& settings, const ReceiverAddress& address, FailedRecords* stored) {
  Receiver receiver(&address);
  std::set<std::string> blocked_keys;
  uint64_t delivered = 0, left = 0;
  const Status done = stored->Visit([&](const FailedRecord& failed) -> Status {
    if (blocked_keys.contains(failed.record.partition_key)) {
      ++left;
      return {};
    }
    const Result<Verdict> verdict = Retries(std::chrono::seconds(10)).Run([&]() -> Result<Verdict> {
      Verdict answered = receiver.Post({&failed.record});
      if (answered.outcome == Verdict::Outcome::kBusy) return Fail(Errc::kUnavailable, answered.cause);
      return answered;
    });
    if (!verdict) return Fail(verdict.error());
    if (verdict->outcome == Verdict::Outcome::kDelivered) {
      ++delivered;
      return stored->Delete(failed);
    }
    ++left;
    blocked_keys.insert(failed.record.partition_key);
    PrintMessage(*settings.err,
                 fmt::format("record {}: {} {}", failed.record.sequence, verdict->cause, verdict->detail));
    return {};
  });
  if (settings.json()) {
    static_cast<void>(PrintJson(settings, boost::json::object{{"delivered", delivered}, {"left", left}}));
  } else {
    *settings.out << fmt::format("Delivered {}\n", CountText(delivered, "failed record"));
  }
  if (!done || left == 0) return done;
  return Fail(Errc::kConflict, fmt::format("the trigger still has {}", CountText(left, "failed record")));
}

Status WorkOnFailed(const Settings& settings, const TriggerArguments& arguments) {
  Result<ReceiverAddress> receiver;
  if (arguments.redrives) receiver = ReceiverOf(arguments);
  if (!receiver) return Fail(std::move(receiver.error()));
  Retries retries(kRetryAtStart);
  const Result<TriggerTables> tables = TablesOf(settings, arguments, &retries);
  if (!tables) return Fail(tables.error());
  FailedRecords stored(&tables->state, kRetryAtStart);
  Status done;
  if (arguments.redrives) {
    done = Redrive(settings, *receiver, &stored);
  } else if (arguments.lists_failed) {
    done = ListFailed(settings, &stored);
  } else {
    done = DiscardFailed(settings, &stored);
  }
  if (done || ExceptionOf(done.error()) != "ResourceNotFoundException") return done;
  return Fail(Errc::kNotFound, fmt::format("table {} has no trigger {}: there is no table {}",
                                           tables->stream.table.table, arguments.name, tables->state.table));
}

// ---- Options

// The operator sets the variables, so that a redrive in the trigger's pod needs no option.
void AddReceiverOptions(CLI::App* command, TriggerArguments* arguments) {
  command->add_option("--url", arguments->url, "URL that gets the events")->envname("DYNAMO_TRIGGER_URL");
  command
      ->add_option("--format", arguments->format,
                   "Lambda: batches as Lambda's event; CloudEvents: one record at a time")
      ->envname("DYNAMO_TRIGGER_FORMAT")
      ->check(CLI::IsMember({"Lambda", "CloudEvents"}, CLI::ignore_case))
      ->capture_default_str();
  command->add_option("--header", arguments->headers, "Header of each request, as NAME: VALUE; may be repeated")
      ->allow_extra_args(false);
  command->add_option("--headers-folder", arguments->headers_folder, "Folder with a file for each further header")
      ->envname("DYNAMO_TRIGGER_HEADERS_FOLDER");
  command
      ->add_option("--url-ca", arguments->ca_file, "PEM file with further certificate authorities to trust for --url")
      ->envname("DYNAMO_TRIGGER_URL_CA");
  command
      ->add_option("--timeout-seconds", arguments->timeout_seconds, "Time for one request, after which it has failed")
      ->envname("DYNAMO_TRIGGER_TIMEOUT_SECONDS")
      ->check(CLI::Range(1, 900))
      ->capture_default_str();
  command
      ->add_flag("--report-batch-item-failures", arguments->reports_item_failures,
                 "Repeat a batch only from the first record that the answer names in batchItemFailures")
      ->envname("DYNAMO_TRIGGER_REPORT_BATCH_ITEM_FAILURES");
}

void AddBatchOptions(CLI::App* command, TriggerArguments* arguments) {
  command
      ->add_option("--starting-position", arguments->starting_position,
                   "Where the first start begins: LATEST, or TRIM_HORIZON for the oldest record")
      ->check(CLI::IsMember({"LATEST", "TRIM_HORIZON"}, CLI::ignore_case));
  command
      ->add_option("--filter", arguments->filters,
                   "Pattern of Lambda's filters; a record must match one; may be repeated")
      ->allow_extra_args(false);
  command->add_option("--batch-size", arguments->batch_size, "Most records in one event")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  command
      ->add_option("--maximum-batching-window-in-seconds", arguments->window_seconds,
                   "Time for which a record may wait for a full batch")
      ->check(CLI::Range(0, 300))
      ->capture_default_str();
  command->add_option("--parallelization-factor", arguments->lanes, "Requests at a time for each shard")
      ->check(CLI::Range(1, 100))
      ->capture_default_str();
  command
      ->add_option("--maximum-concurrency", arguments->concurrency,
                   "Requests at a time for all shards; default: no limit, or 1 for the URL of Lambda's emulator")
      ->check(CLI::Range(1, 1000));
  RetryRules& retries = arguments->retries;
  command
      ->add_option("--maximum-retry-attempts", retries.retry_attempts_max,
                   "Repetitions after which records are stored as failed; -1: no limit")
      ->check(CLI::Range(-1, 10'000))
      ->capture_default_str();
  command
      ->add_option("--maximum-record-age-in-seconds", retries.record_age_seconds_max,
                   "Age from which records are stored as failed; -1: no limit")
      ->check(CLI::Range(60, 604'800) | CLI::IsMember({RetryRules::kNoLimit}))
      ->capture_default_str();
  command->add_flag("--bisect-batch-on-function-error", retries.bisects,
                    "Halve a batch that fails, down to one record");
}

}  // namespace

void AddTriggerCommand(CLI::App& app, const Settings* settings, Chosen* chosen) {
  const auto arguments = std::make_shared<TriggerArguments>();
  CLI::App* command =
      app.add_subcommand("trigger", "Post the changes of a table to a URL, as Lambda's triggers get them");
  command->add_option("TABLE", arguments->table, "Table with a stream, or dynamodb://HOST[:PORT]/TABLE")->required();
  RefuseEmpty(command->add_option("--name", arguments->name,
                                  "Name of the trigger; its state is in the table TABLE.trigger.NAME"))
      ->required();
  AddReceiverOptions(command, arguments.get());
  AddBatchOptions(command, arguments.get());
  command->add_option("--dynamodb-port", arguments->dynamodb_port, "DynamoDB port of the node given by --http")
      ->envname("DYNAMO_TRIGGER_DYNAMODB_PORT")
      ->capture_default_str();
  AddRemoteLoginOptions(command, &arguments->login);
  command
      ->add_option("--metrics-port", arguments->metrics_port, "Port for /metrics, /healthz and /readyz; default: none")
      ->check(CLI::Range(1, 65'535));
  command->add_option("--metrics-address", arguments->metrics_address, "IP address of that port; :: includes all")
      ->capture_default_str();
  CLI::Option* redrive = command->add_flag("--redrive", arguments->redrives, "Send the failed records again, and end");
  CLI::Option* list =
      command->add_flag("--list-failed", arguments->lists_failed, "Print the failed records as JSON lines, and end")
          ->excludes(redrive);
  command->add_flag("--discard-failed", arguments->discards_failed, "Delete the failed records, and end")
      ->excludes(redrive, list);
  command->callback([=] {
    const bool is_about_failed = arguments->redrives || arguments->lists_failed || arguments->discards_failed;
    *chosen = [=] { return (is_about_failed ? WorkOnFailed : RunUntilStopped)(*settings, *arguments); };
  });
}

}  // namespace dynamo::ctl

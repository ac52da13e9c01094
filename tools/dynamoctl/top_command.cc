// Shows who uses the cluster: the busiest tables, bucket types and users, the hottest keys, and slow requests.
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <ostream>
#include <span>

#include "common/admin/client.h"
#include "common/base/text.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

using admin::Usage;

struct TopOptions {
  std::string table;
  std::string sort = "load";  // The order of the answer.
  size_t limit = 10;
};

// Of GET /tables.
struct TableTasks {
  struct Task {
    std::string table, kind, index;
    int percent = 0;

    void Visit(auto& v) { v("table", table), v("kind", kind), v("index", index), v("percent", percent); }
  };
  std::vector<Task> tasks;

  void Visit(auto& v) { v("tasks", tasks); }
};

std::string RateText(double rate) {
  return rate >= 10 || rate == 0 ? fmt::format("{:.0f}", rate) : fmt::format("{:.2g}", rate);
}

std::string LatencyText(uint64_t us) {
  const double ms = static_cast<double>(us) / 1000;
  return ms < 1000 ? RateText(ms) + " ms" : fmt::format("{:.1f} s", ms / 1000);
}

std::string DecodedText(const std::string& name) { return LineText(PercentDecode(name, /*plus_is_space=*/false)); }

std::string PlaceText(const admin::Place& place) {
  if (place.table) return LineText(*place.table) + (place.index ? " index " + LineText(*place.index) : "");
  return DecodedText(place.type.value_or("")) + (place.bucket ? "/" + DecodedText(*place.bucket) : "");
}

double RankOf(const Usage::Row& row, std::string_view sort) {
  const admin::Rates& rates = row.per_second;
  if (sort == "requests") return rates.reads + rates.writes;
  if (sort == "units") return rates.read_units + rates.write_units;
  return sort == "errors" ? rates.refused + rates.failed : row.in_progress;
}

// Prints nothing without rows.
void PrintSection(std::ostream& out, const Row& heads, std::vector<Row> rows, size_t limit) {
  if (rows.empty()) return;
  const size_t more = rows.size() - std::min(rows.size(), limit);
  rows.resize(rows.size() - more);
  PrintTable(out, heads, rows);
  if (more > 0) out << fmt::format("and {} more\n", more);
  out << '\n';
}

void PrintRates(std::ostream& out, const char* kind, std::span<const Usage::Row> all, size_t limit) {
  std::vector<Row> rows;
  for (const auto& [name, rates, in_progress, median_us, percentile_99_us] : all) {
    rows.push_back({LineText(name), RateText(in_progress), RateText(rates.reads), RateText(rates.writes),
                    RateText(rates.refused), RateText(rates.failed), RateText(rates.read_units),
                    RateText(rates.write_units), BytesText(static_cast<uint64_t>(rates.bytes)), LatencyText(median_us),
                    LatencyText(percentile_99_us)});
  }
  PrintSection(
      out,
      {kind, "IN PROGRESS", "READS/S", "WRITES/S", "REFUSED/S", "FAILED/S", "RCU", "WCU", "BYTES/S", "MEDIAN", "P99"},
      std::move(rows), limit);
}

void PrintKeys(std::ostream& out, const Usage& usage, size_t limit) {
  std::vector<Row> keys, slow;
  for (const auto& [place, per_second] : usage.hot_keys)
    keys.push_back({place.key ? DecodedText(*place.key) : "(hidden)", PlaceText(place), RateText(per_second)});
  PrintSection(out, {"HOT KEY", "IN", "REQUESTS/S IN THE LAST MINUTE"}, std::move(keys), limit);
  for (const Usage::SlowRequest& request : usage.slow_requests) {
    slow.push_back({fmt::format("{:%FT%TZ}", fmt::gmtime(static_cast<time_t>(request.at_ms / 1000))),
                    LatencyText(request.latency_us), request.phases.Text(), LineText(request.operation),
                    PlaceText(request.place), request.place.key ? DecodedText(*request.place.key) : "-",
                    BytesText(request.bytes), LineText(request.outcome),
                    request.user.empty() ? "-" : LineText(request.user), LineText(request.node)});
  }
  PrintSection(out,
               {"SLOW REQUEST", "LATENCY", "SPENT IN", "OPERATION", "IN", "KEY", "SIZE", "OUTCOME", "USER", "NODE"},
               std::move(slow), limit);
}

void PrintUsage(std::ostream& out, const Usage& usage, const TableTasks& running, size_t limit) {
  if (usage.tables.empty() && usage.types.empty()) out << "No requests in the last seconds.\n\n";
  PrintRates(out, "TABLE", usage.tables, limit);
  PrintRates(out, "BUCKET TYPE", usage.types, limit);
  PrintRates(out, "USER", usage.users, limit);
  std::vector<Row> tasks;
  for (const auto& [table, kind, index, percent] : running.tasks)
    tasks.push_back(
        {LineText(kind), LineText(table), index.empty() ? "-" : LineText(index), fmt::format("{} %", percent)});
  PrintSection(out, {"TASK", "TABLE", "INDEX", "DONE"}, std::move(tasks), limit);
  PrintKeys(out, usage, limit);
}

Status ShowTop(const Settings& settings, const TopOptions& options) {
  admin::Endpoint endpoint = settings.admin;
  endpoint.with.user = settings.http.with.user;
  endpoint.with.password_file = settings.http.with.password_file;
  endpoint.with.user_is_for_client_path = true;
  admin::Client client(endpoint);
  Result<Usage> usage = client.GetUsage(options.table, /*as_user=*/!endpoint.with.user.empty());
  if (!usage) return Fail(usage.error());
  Result<TableTasks> running = client.GetTables(options.table).and_then(admin::FromJson<TableTasks>);
  if (!running && !options.table.empty() && running.error().code == Errc::kNotFound) return Fail(running.error());

  for (std::vector<Usage::Row>* rows : {&usage->tables, &usage->types, &usage->users}) {
    if (options.sort == "load") break;
    std::ranges::sort(*rows, std::greater(), [&](const Usage::Row& row) { return RankOf(row, options.sort); });
  }
  if (settings.json()) {
    boost::json::value all = admin::ToJson(*usage);
    if (running) all.get_object()["tasks"] = admin::ToJson(running->tasks);
    if (Status printed = PrintJson(settings, all); !printed) return printed;
  } else {
    PrintUsage(*settings.out, *usage, running.value_or(TableTasks()), options.limit);
    if (std::ranges::any_of(usage->hot_keys, [](const Usage::HotKey& key) { return !key.place.key; }))
      *settings.out
          << "Keys are shown to a --user with dynamodb.read on their table, or riak_kv.list_keys on their bucket.\n";
  }
  // An overloaded cluster is the usual case here, so what has arrived is no failure.
  if (!running) PrintMessage(*settings.err, "the tasks of tables are missing: " + running.error().message);
  if (!usage->unanswered.empty())
    PrintMessage(*settings.err,
                 fmt::format("the requests at these members are missing: {}", fmt::join(usage->unanswered, ", ")));
  return {};
}

}  // namespace

void AddTopCommand(CLI::App& app, const Settings* settings, Chosen* chosen) {
  const auto options = std::make_shared<TopOptions>();
  CLI::App* top = app.add_subcommand("top", "Show the busiest tables, bucket types, users and keys, and slow requests")
                      ->callback([=] { *chosen = [=] { return ShowTop(*settings, *options); }; });
  RefuseEmpty(top->add_option("--table", options->table, "Show only this table"));
  top->add_option("--sort", options->sort, "Order of tables, types and users")
      ->check(CLI::IsMember({"load", "in-progress", "requests", "units", "errors"}))
      ->capture_default_str();
  top->add_option("--limit", options->limit, "Maximum number of lines in each part of the text")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
}

}  // namespace dynamo::ctl

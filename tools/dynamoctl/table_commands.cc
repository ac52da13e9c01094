// Shows the tables of the DynamoDB API, and draws access keys. Everything else is the job of the AWS CLI.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value_to.hpp>
#include <memory>
#include <ostream>

#include "common/admin/client.h"
#include "common/admin/json.h"
#include "common/admin/table_disk.h"
#include "common/base/text.h"
#include "common/users/users.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

std::string TextAt(const boost::json::value& object, std::string_view name) {
  return LineText(object.at(name).as_string());
}

std::string KeySchemaText(const boost::json::value& described) {
  std::string text;
  for (const boost::json::value& key : described.at("KeySchema").as_array())
    text += fmt::format("{}{} ({})", text.empty() ? "" : ", ", TextAt(key, "AttributeName"), TextAt(key, "KeyType"));
  return text;
}

// With the lag toward it, if the sites report one.
std::string ReplicaText(const boost::json::value& replica, const std::string& table, const admin::Sites& all) {
  const std::string name = TextAt(replica, "RegionName");
  std::string text = name + ", " + TextAt(replica, "ReplicaStatus");
  const auto site = std::ranges::find(all.sites, name, &admin::Sites::Site::name);
  if (site == all.sites.end()) return text;
  const auto there = std::ranges::find(site->tables, table, &admin::Sites::Table::name);
  return there == site->tables.end() ? text : text + ": " + admin::ReplicaText(*there);
}

void PrintDisk(std::ostream& out, const admin::TableDisk& disk) {
  for (const admin::TableDisk::Part& part : disk.parts) {
    out << fmt::format("Disk   {}: {} on all nodes, up to {} on one\n", LineText(Trimmed(part.part + ' ' + part.index)),
                       BytesText(part.bytes), BytesText(part.bytes_max));
  }
  if (!disk.parts.empty() && !disk.unanswered.empty())
    out << LineText(fmt::format("Disk   not counted: {}", fmt::join(disk.unanswered, ", "))) << '\n';
}

void PrintDescription(const Settings& settings, const boost::json::value& answer) {
  std::ostream& out = *settings.out;
  const boost::json::value &table = answer.at("table"), &ttl = answer.at("timeToLive");
  out << fmt::format("Table  {}, {}\nKey    {}\n", TextAt(table, "TableName"), TextAt(table, "TableStatus"),
                     KeySchemaText(table));
  const auto items = table.at("ItemCount").to_number<uint64_t>();
  if (items > 0)
    out << fmt::format("Size   about {}, {}\n", CountText(items, "item"),
                       BytesText(table.at("TableSizeBytes").to_number<uint64_t>()));
  out << fmt::format("TTL    {}{}\n", TextAt(ttl, "TimeToLiveStatus"),
                     ttl.as_object().contains("AttributeName") ? " on " + TextAt(ttl, "AttributeName") : "");
  if (const boost::json::value* stream = table.as_object().if_contains("StreamSpecification"))
    out << fmt::format("Stream {}, {}\n", TextAt(table, "LatestStreamLabel"), TextAt(*stream, "StreamViewType"));
  for (const bool global : {false, true}) {
    const boost::json::value* indexes =
        table.as_object().if_contains(global ? "GlobalSecondaryIndexes" : "LocalSecondaryIndexes");
    if (indexes == nullptr) continue;
    for (const boost::json::value& index : indexes->as_array()) {
      out << fmt::format("Index  {}, {}: {}\n", TextAt(index, "IndexName"),
                         global ? "global, " + TextAt(index, "IndexStatus") : "local", KeySchemaText(index));
    }
  }
  if (const boost::json::value* disk = answer.as_object().if_contains("disk"))
    PrintDisk(out, admin::FromJson<admin::TableDisk>(serialize(*disk)).value_or(admin::TableDisk()));
  if (const boost::json::value* replicas = table.as_object().if_contains("Replicas")) {
    const admin::Sites sites = admin::Client(settings.admin).GetSites().value_or(admin::Sites());
    for (const boost::json::value& replica : replicas->as_array())
      out << fmt::format("Site   {}\n", ReplicaText(replica, TextAt(table, "TableName"), sites));
  }
  for (const boost::json::value& task : answer.at("tasks").as_array()) {
    out << fmt::format("Task   {}: {} % done\n", Trimmed(TextAt(task, "kind") + ' ' + TextAt(task, "index")),
                       task.at("percent").to_number<int>());
  }
}

// An empty name lists all tables.
Status ShowTables(const Settings& settings, const std::string& name) {
  const Result<std::string> text = admin::Client(settings.admin).GetTables(name);
  if (!text) return Fail(text.error());
  try {
    const boost::json::value answer = boost::json::parse(*text);
    if (settings.json()) return PrintJson(settings, answer);
    if (!name.empty()) {
      PrintDescription(settings, answer);
      return {};
    }
    for (const boost::json::value& table : answer.at("tables").as_array())
      *settings.out << LineText(table.as_string()) << '\n';
    return {};
  } catch (const std::exception& error) {
    return Fail(Errc::kCorrupt, fmt::format("the answer is not that of a node's admin port: {}", error.what()));
  }
}

Status PrintAccessKey(const Settings& settings) {
  const AccessKey key = DrawAccessKey();
  if (settings.json()) return PrintJson(settings, boost::json::object{{"id", key.id}, {"secret", key.secret}});
  *settings.out << fmt::format("access_keys: [{{id: {}, secret: {}}}]\n", key.id, key.secret);
  return {};
}

}  // namespace

void AddTableCommands(CLI::App& app, const Settings* settings, Chosen* chosen) {
  CLI::App* table = app.add_subcommand("table", "Show the tables of the DynamoDB API")->require_subcommand(1);
  const auto name = std::make_shared<std::string>();
  const auto show = [=] { *chosen = [=] { return ShowTables(*settings, *name); }; };
  table->add_subcommand("list", "List the names of all tables")->callback(show);
  RefuseEmpty(table->add_subcommand("describe", "Show a table's keys, indexes, space, replicas and running tasks")
                  ->callback(show)
                  ->add_option("TABLE", *name, "Name of the table")
                  ->required());
  app.add_subcommand("access-key", "Print a new access key of the DynamoDB API, for the auth-users-file of nodes")
      ->callback([=] { *chosen = [=] { return PrintAccessKey(*settings); }; });
}

}  // namespace dynamo::ctl

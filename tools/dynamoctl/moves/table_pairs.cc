#include "tools/dynamoctl/moves/table_pairs.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/streams/checkpoints.h"

namespace dynamo::ctl {
namespace {

constexpr std::string_view kStateOfMoveSuffix = ".move";

Result<std::vector<std::string>> ListTablesAt(const TableAddress& server, Retries* retries) {
  TableClient client(&server, retries);
  std::vector<std::string> names;
  for (boost::json::object request;;) {
    const Result<boost::json::value> page = client.CallAsGiven("ListTables", request);
    if (!page) return Fail(page.error());
    for (const boost::json::value& name : ArrayIn(*page, "TableNames")) {
      if (name.is_string()) names.emplace_back(name.get_string());
    }
    const std::string last = StringIn(*page, "LastEvaluatedTableName");
    if (last.empty()) return names;
    request["ExclusiveStartTableName"] = last;
  }
}

// Of a move or a trigger. Its positions mean nothing elsewhere.
Result<bool> HasStateOfAReader(TableAddress server, const std::string& name, Retries* retries) {
  if (!name.ends_with(kStateOfMoveSuffix) && !name.contains(".trigger.")) return false;
  server.table = name;
  return TableClient(&server, retries).Call("DescribeTable").map([](const boost::json::value& answer) {
    return IsStateTable(MemberOf(answer, "Table"));
  });
}

Result<std::vector<std::string>> MatchingTables(const std::vector<std::string>& patterns, const TableAddress& server,
                                                Retries* retries, std::ostream& notes) {
  Result<std::vector<std::string>> all = ListTablesAt(server, retries);
  if (!all) return all;
  const auto matches = [](const std::string& pattern, const std::string& name) {
    return ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
  };
  for (const std::string& pattern : patterns) {
    if (std::ranges::none_of(*all, std::bind_front(matches, pattern)))
      return Fail(Errc::kNotFound, fmt::format("--tables: no table at {} matches {}", server.server.text(), pattern));
  }
  std::vector<std::string> names;
  for (const std::string& name : *all) {
    if (std::ranges::none_of(patterns, [&](const std::string& pattern) { return matches(pattern, name); })) continue;
    const Result<bool> is_state = HasStateOfAReader(server, name, retries);
    if (!is_state) return Fail(is_state.error());
    if (*is_state) {
      PrintMessage(notes, fmt::format("leaving out {}, which has the state of a move or a trigger", name));
    } else {
      names.push_back(name);
    }
  }
  if (names.empty()) return Fail(Errc::kNotFound, "--tables matches no table with an application's items");
  return names;
}

}  // namespace

TableAddress TablePair::StateTable() const {
  constexpr size_t kNameBytesMax = 255;
  TableAddress state = store;
  state.table = store.table.substr(0, kNameBytesMax - kStateOfMoveSuffix.size()) + std::string(kStateOfMoveSuffix);
  return state;
}

Result<std::vector<TablePair>> FindTablePairs(const Settings& settings, const admin::Endpoint& remote,
                                              const TableTransfer& transfer, Side listed, Retries* retries) {
  Result<TableAddress> server = AddressOfServer(remote);
  if (!server) return Fail(std::move(server.error()));
  if (!transfer.patterns.empty() && !server->table.empty())
    return Fail(Errc::kInvalidArgument, "with --tables, the URL names no table: dynamodb://HOST[:PORT]");
  if (transfer.patterns.empty() && server->table.empty() && transfer.table.empty())
    return Fail(Errc::kInvalidArgument, "name a table, as in dynamodb://HOST[:PORT]/TABLE, or several with --tables");
  if (server->table.empty()) server->table = transfer.table;
  const Result<TableAddress> store =
      AddressInStore(settings, transfer.port, transfer.table.empty() ? server->table : transfer.table, retries);
  if (!store) return Fail(store.error());
  TablePair pair{*std::move(server), *store};
  if (transfer.patterns.empty()) return std::vector{pair};

  const auto names = MatchingTables(transfer.patterns, pair.at(listed), retries, *settings.err);
  if (!names) return Fail(names.error());
  std::vector<TablePair> pairs;
  for (const std::string& name : *names) {
    pair.remote.table = pair.store.table = name;
    pairs.push_back(pair);
  }
  return pairs;
}

}  // namespace dynamo::ctl

#include "tools/dynamoctl/moves/move_command.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <deque>
#include <sstream>

#include "common/base/descriptor_limit.h"
#include "tools/dynamoctl/moves/table_move.h"
#include "tools/dynamoctl/tables/table_definition.h"

namespace dynamo::ctl {
namespace {

// A mistyped address is reported sooner than a server that fails later.
constexpr std::chrono::seconds kRetryAtStartOfMoveMax{20};

tl::unexpected<Error> FailureOf(const TableMove& move, const Error& error) {
  return Fail(error.code, fmt::format("table {}: {}{}", move.name(), error.message,
                                      IsTransient(error.code) ? "\n  Run the same command again to resume." : ""));
}

Status ImportExportsOf(const Settings& settings, const MoveOrder& order, const std::string& table, Existing existing) {
  TableTransfer transfer = order.transfer;
  transfer.table = table;
  transfer.copies_definition = false;
  ImportOptions options;
  options.existing = existing;
  options.retry = order.retry;
  ImportCounts counts;
  if (Status imported = ImportTable(settings, transfer, *order.exports, options, &counts); !imported) return imported;
  if (counts.failed + counts.kept == 0) return {};
  return Fail(Errc::kCorrupt, "the import of the exports is incomplete: see the messages above");
}

Status CheckRemoteAnswers(const TablePair& pair, Side source, Retries* retries) {
  const auto described = TableClient(&pair.remote, retries).Call("DescribeTable");
  // The move itself says what to do about a target that is absent.
  if (described || (source == Side::kStore && described.error().code == Errc::kNotFound)) return {};
  return Fail(described.error());
}

}  // namespace

const CLI::Option* AddRetryOption(CLI::App* command, int* seconds, std::string_view help) {
  return command
      ->add_option("--retry-seconds", *seconds, fmt::format("{}; {} with --follow", help, kRetrySecondsPerMove))
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
}

Status CheckDisturbsNoMove(Existing existing, const boost::json::value& source, const TableAddress& target,
                           const boost::json::value& definition, Retries* retries) {
  const TableAddress address = TablePair{{}, target}.StateTable();
  TableClient client(&address, retries);
  const Result<std::optional<MoveState>> move = PeekAtMove(&client, IdentityOfTable(definition));
  // An import needs no permission for the state table.
  if (!move) return IsTransient(move.error().code) ? Status(Fail(move.error())) : Status();
  if (!*move) return {};
  const MoveState& state = **move;
  const std::string cure = "; to import all the same, first delete the table " + address.table;
  if (SideInUse(state) == Side::kRemote) {
    if (state.phase == MoveState::Phase::kEnded) return {};
    return Fail(Errc::kConflict,
                fmt::format("table {} is being moved here, and another import would make it differ from "
                            "its source; repeat the command that began the move{}",
                            target.table, cure));
  }
  if (existing == Existing::kKeep && state.remote_identity != IdentityOfTable(source)) return {};
  return Fail(
      Errc::kConflict,
      fmt::format("table {} has moved here, so this import would undo the application's writes{}", target.table, cure));
}

Status MoveTables(const Settings& settings, const MoveOrder& order) {
  RaiseDescriptorLimit();
  Retries at_start(std::min(order.retry, kRetryAtStartOfMoveMax));
  const auto pairs = FindTablePairs(settings, order.remote, order.transfer, order.wish.source, &at_start);
  if (!pairs) return Fail(pairs.error());
  if (Status there = CheckRemoteAnswers(pairs->front(), order.wish.source, &at_start); !there) return there;
  Result<std::vector<ExportManifest>> exports;
  std::ostringstream repeated_by_the_import;
  if (order.exports) exports = ReadChainOfExports(*order.exports, /*ignores_order=*/false, repeated_by_the_import);
  if (!exports) return Fail(std::move(exports.error()));
  MoveContext context{order.wish,
                      *std::move(exports),
                      std::bind_front(ImportExportsOf, std::cref(settings), std::cref(order)),
                      {order.retry, order.transfer.rate},
                      MoveReport(&settings)};
  std::deque<TableMove> moves;
  for (const TablePair& pair : *pairs) {
    TableMove& move = moves.emplace_back(pair, &context);
    if (const Status may = move.Check(); !may) return FailureOf(move, may.error());
  }
  std::vector<std::jthread> threads;
  threads.reserve(moves.size());
  for (TableMove& move : moves) threads.emplace_back([&move] { move.Run(); });
  threads.clear();
  for (const TableMove& move : moves) {
    if (const std::optional<Error> failure = move.failure()) return FailureOf(move, *failure);
  }
  return {};
}

}  // namespace dynamo::ctl

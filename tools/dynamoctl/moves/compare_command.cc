// dynamoctl compare.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <boost/json/serialize.hpp>

#include "common/base/text.h"
#include "tools/dynamoctl/moves/comparison.h"
#include "tools/dynamoctl/moves/move_state.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/tables/table_definition.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

constexpr int kExitUndecided = 3;

struct CompareArguments {
  std::string url;
  RemoteLogin login;
  TableTransfer transfer;
  bool repairs_store = false, repairs_remote = false, forces = false;
  int settle_seconds = 5, retry_seconds = 60;

  std::optional<Side> repaired() const {
    if (repairs_store) return Side::kStore;
    return repairs_remote ? std::optional(Side::kRemote) : std::nullopt;
  }
};

struct CompareCounts {
  uint64_t differing = 0, repaired = 0, changing = 0;  // Of keys, and of parts of the definitions.
};

std::string_view NameOfDifference(Difference::Kind kind) {
  constexpr std::array<std::string_view, 4> kNames{"missing", "surplus", "unequal", "changing"};
  return kNames.at(static_cast<size_t>(kind));
}

// The comparison of one pair. The references outlive it.
class PairComparison {
 public:
  PairComparison(const Settings& settings, const CompareArguments& arguments, const TablePair& pair,
                 LiveTable::Shared* shared)
      : settings_(settings), arguments_(arguments), pair_(pair), shared_(shared), retries_(shared->retry) {}

  Result<CompareCounts> Run() {
    const Result<json::value> remote = DefinitionAt(pair_.remote, &retries_);
    if (!remote) return Fail(remote.error());
    const Result<json::value> store = DefinitionAt(pair_.store, &retries_);
    if (!store && store.error().code == Errc::kNotFound) {
      PrintLine("missing", "the whole table");
      return CompareCounts{.differing = 1};
    }
    if (!store) return Fail(store.error());
    if (IdentityOfTable(*remote) == IdentityOfTable(*store))
      return Fail(Errc::kInvalidArgument, "the URL names the store's own table");
    if (Status same = CheckSameKey(*remote, *store); !same) return Fail(std::move(same.error()));
    const Result<std::optional<MoveState>> move = ReadMove(*store);
    if (!move) return Fail(move.error());
    if (Status may = CheckMayRepair(*move); !may) return Fail(std::move(may.error()));
    CompareDefinitions(*remote, *store, *move);

    remote_.emplace(pair_.remote, *remote, shared_, &shared_->remote_pace);
    store_.emplace(pair_.store, *store, shared_, &shared_->store_pace);
    const Result<uint64_t> items =
        CompareItems({&*remote_, TtlAttributeOf(*remote)}, {&*store_, TtlAttributeOf(*store)},
                     std::chrono::seconds(arguments_.settle_seconds), std::bind_front(&PairComparison::Take, this));
    if (!items) return Fail(items.error());
    if (Status same = CheckSameTable(pair_.remote, &retries_, *remote); !same) return Fail(std::move(same.error()));
    if (Status same = CheckSameTable(pair_.store, &retries_, *store); !same) return Fail(std::move(same.error()));
    PrintSummary(*items);
    return counts_;
  }

 private:
  const std::string& name() const { return pair_.store.table; }

  Result<std::optional<MoveState>> ReadMove(const json::value& store) {
    const TableAddress address = pair_.StateTable();
    TableClient client(&address, &retries_);
    Result<std::optional<MoveState>> move = PeekAtMove(&client, IdentityOfTable(store));
    // To compare, it is enough to read the two tables.
    if (!move && !arguments_.repaired() && ExceptionOf(move.error()) == "AccessDeniedException") return std::nullopt;
    return move;
  }

  Status CheckMayRepair(const std::optional<MoveState>& move) const {
    if (!move || arguments_.forces || arguments_.repaired() != SideInUse(*move)) return {};
    const bool is_store = arguments_.repairs_store;
    return Fail(
        Errc::kConflict,
        fmt::format("by the state of its move, the application now writes to the table {}, and a repair would "
                    "undo those writes; use {}, or add --force",
                    is_store ? "in the store" : "at the other server", is_store ? "--repair-remote" : "--repair"));
  }

  void CompareDefinitions(const json::value& remote, const json::value& store, const std::optional<MoveState>& move) {
    for (const std::string& index : DifferingIndexes(remote, store)) {
      ++counts_.differing;
      PrintLine("index", json::string(index));
    }
    const bool awaits_ttl = move && SideInUse(*move) == Side::kRemote && move->phase != MoveState::Phase::kEnded;
    if (awaits_ttl || TtlAttributeOf(remote) == TtlAttributeOf(store)) return;
    ++counts_.differing;
    PrintLine("ttl", json::object{{"remote", TtlAttributeOf(remote)}, {"store", TtlAttributeOf(store)}});
  }

  Status Take(const std::vector<Difference>& differences) {
    json::array keys;
    std::unique_lock lock(mutex_);
    for (const Difference& difference : differences) {
      PrintLine(NameOfDifference(difference.kind), difference.key);
      const bool is_changing = difference.kind == Difference::Kind::kChanging;
      ++(is_changing ? counts_.changing : counts_.differing);
      if (!is_changing) keys.push_back(difference.key);
    }
    lock.unlock();
    if (!arguments_.repaired()) return {};
    const WriteTerms terms{[] { return Status(); }, std::bind_front(&PairComparison::OnRefused, this)};
    LiveTable *source = &*remote_, *target = &*store_;
    if (arguments_.repairs_remote) std::swap(source, target);
    const Result<json::array> left = MendKeys(keys, source, target, terms);
    if (!left) return Fail(left.error());
    lock.lock();
    counts_.repaired += keys.size() - left->size();
    return {};
  }

  Status OnRefused(const json::value& key, const std::string& why) {
    const std::lock_guard lock(mutex_);
    PrintMessage(*settings_.err,
                 fmt::format("table {} refuses the item {:.4096}: {}", name(), json::serialize(key), why));
    return {};
  }

  void PrintLine(std::string_view difference, const json::value& subject) const {
    if (settings_.json()) {
      json::object line{{"table", name()}, {"difference", difference}};
      line["of"] = subject;
      *settings_.out << line << '\n';
    } else {
      *settings_.out << fmt::format("{}: {} {}\n", name(), difference, MessageText(json::serialize(subject)));
    }
  }

  void PrintSummary(uint64_t items) const {
    if (settings_.json()) {
      *settings_.out << json::object{{"table", name()},
                                     {"items", items},
                                     {"differences", counts_.differing},
                                     {"repaired", counts_.repaired},
                                     {"changing", counts_.changing}}
                     << '\n';
      return;
    }
    std::string text = counts_.differing == 0 ? "no difference" : CountText(counts_.differing, "difference");
    if (arguments_.repaired() && counts_.differing > 0) text += fmt::format(", {} repaired", counts_.repaired);
    if (counts_.changing > 0)
      text += fmt::format("; {} too often to tell", CountText(counts_.changing, "key changes", "keys change"));
    *settings_.out << fmt::format("{}: compared {}: {}\n", name(), CountText(items, "item"), text) << std::flush;
  }

  const Settings& settings_;
  const CompareArguments& arguments_;
  const TablePair& pair_;
  LiveTable::Shared* shared_;
  Retries retries_;
  std::optional<LiveTable> remote_, store_;
  std::mutex mutex_;  // Guards the counts and the output.
  CompareCounts counts_;
};

Status CompareTables(const Settings& settings, const CompareArguments& arguments) {
  LiveTable::Shared shared(std::chrono::seconds(arguments.retry_seconds), arguments.transfer.rate);
  Retries retries(shared.retry);
  const auto pairs = FindTablePairs(settings, arguments.login.At(arguments.url, settings), arguments.transfer,
                                    Side::kRemote, &retries);
  if (!pairs) return Fail(pairs.error());
  uint64_t left = 0;
  for (const TablePair& pair : *pairs) {
    const Result<CompareCounts> counts = PairComparison(settings, arguments, pair, &shared).Run();
    if (!counts)
      return Fail(counts.error().code, fmt::format("table {}: {}", pair.store.table, counts.error().message));
    left += counts->differing - counts->repaired;
    if (counts->changing > 0) *settings.exit_code = kExitUndecided;
  }
  if (left == 0) return {};
  return Fail(Errc::kConflict, fmt::format("the tables have {}", CountText(left, "difference")));
}

}  // namespace

void AddCompareCommand(CLI::App& app, const Settings* settings, Chosen* chosen) {
  const auto arguments = std::make_shared<CompareArguments>();
  CLI::App* command = app.add_subcommand(
      "compare", "Compare a table with one on AWS or in another cluster, and name each key that differs");
  command->add_option("url", arguments->url, "dynamodb://HOST[:PORT]/TABLE or dynamodbs://: the other table")
      ->required();
  AddTableOptions(command, &arguments->transfer, "Table in the store; default: the name in the URL");
  AddPatternsOption(command, &arguments->transfer);
  AddRemoteLoginOptions(command, &arguments->login);
  CLI::Option* repair =
      command->add_flag("--repair", arguments->repairs_store, "Copy or delete the differing items in the store");
  command->add_flag("--repair-remote", arguments->repairs_remote, "Copy or delete them in the other table instead")
      ->excludes(repair);
  command->add_flag("--force", arguments->forces, "Repair a table although the application has moved to it");
  command
      ->add_option("--settle-seconds", arguments->settle_seconds,
                   "Time after which a differing key is read again; it must exceed the lag of a move")
      ->check(CLI::Range(0, 3600))
      ->capture_default_str();
  command->add_option("--retry-seconds", arguments->retry_seconds, "How long to retry while a server does not respond")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  command->callback([=] { *chosen = [=] { return CompareTables(*settings, *arguments); }; });
}

}  // namespace dynamo::ctl

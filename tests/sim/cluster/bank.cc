#include "tests/sim/cluster/bank.h"

#include <fmt/format.h>

#include <array>

#include "node/core/table/partiql/statement.h"
#include "node/core/table/stream_shards.h"
#include "tests/lib/table_items.h"

namespace dynamo::sim {
namespace {

constexpr uint64_t kBankAccounts = 5;
// Twice the second and the first together are less than the life of a token.
constexpr Duration kTransferRepeatedFor = std::chrono::minutes(3), kClocksOffMax = std::chrono::minutes(3);

// By the table's random id, no accounts share a partition key, or some, or all.
table::Item AccountKey(const table::Table& accounts, uint64_t account) {
  constexpr std::array<uint64_t, 5> kAccountsPerBranch{1, 1, 3, 3, kBankAccounts};
  const uint64_t branch = account / kAccountsPerBranch[accounts.schema().id % kAccountsPerBranch.size()];
  return table::ItemWith(
      {{"branch", table::Text(std::to_string(branch))}, {"id", table::Text(std::to_string(account))}});
}

table::WriteItem AddTo(const table::Table& accounts, uint64_t account, const std::vector<std::string>& attributes,
                       int64_t amount) {
  std::string text = "UPDATE accounts";
  for (const std::string& name : attributes)
    text += fmt::format(" SET {0} = if_not_exists({0}, 0) + {1}", name, amount);
  return {table::WriteItem::Kind::kUpdate,
          AccountKey(accounts, account),
          {},
          table::ParseStatement(text, {}).value().update};
}

int64_t AmountIn(std::string_view item, std::string_view attribute) {
  const std::optional<table::Value> amount = table::AttributeOf(item, attribute);
  return amount ? std::stoll(table::NumberText(amount->payload)) : 0;
}

int64_t BalanceOf(std::string_view item) { return AmountIn(item, "balance"); }

std::string BookOf(size_t transfer) { return fmt::format("t{}", transfer); }

double SecondsAt(TimePoint time) { return std::chrono::duration<double>(time.time_since_epoch()).count(); }

Async<Result<table::TablePtr>> OpenAccounts(table::TableHandler* tables) {
  if (table::TablePtr cached = tables->Cached("accounts")) co_return cached;
  table::Definition accounts{
      "accounts", {.key = {{"branch"}, {"id", table::Type::kString, true}}, .stream = table::WithBothImages("all", 2)}};
  static_cast<void>(co_await tables->Create(std::move(accounts), tables->NewDeadline()));
  co_return co_await tables->Load("accounts", tables->NewDeadline());
}

}  // namespace

bool WereClocksRight(SimCluster* cluster) {
  for (size_t node = 0; node < cluster->size(); ++node) {
    const auto [ahead, behind] = cluster->node(node).clock_errors();
    if (std::max(ahead, behind) > kClocksOffMax) return false;
  }
  return true;
}

Async<Result<std::vector<table::StreamRecord>>> ReadWholeStream(table::TableHandler* tables, std::string name) {
  const Result<table::StreamEntry> entry = co_await tables->LoadStream(name, tables->NewDeadline());
  if (!entry) co_return Fail(entry.error());
  std::vector<table::StreamRecord> records;
  std::map<table::Item, table::Item> images;
  for (table::ShardCursor cursor{entry->table, entry->stream.label}; cursor.shard < CountListedShards(*entry);) {
    const Result<table::ShardPage> page = co_await tables->ReadShard(cursor, 50, tables->NewDeadline());
    if (!page) co_return Fail(page.error());
    for (const auto& [position, record] : page->records) {
      if (std::exchange(images.emplace(record.key, record.old_image).first->second, record.new_image) !=
          record.old_image)
        co_return Fail(Errc::kConflict, fmt::format("the stream {} {}", name, kStreamOutOfOrder));
      records.push_back(record);
    }
    const bool ends = !page->next || page->records.empty();
    cursor.from = ends ? table::StreamPosition() : *page->next;
    cursor.shard += ends;
  }
  co_return records;
}

Async<Status> Bank::Use(int client, Rng rng, table::TableHandler* tables) {
  const Result<table::TablePtr> accounts = co_await OpenAccounts(tables);
  if (!accounts) co_return Fail(accounts.error());
  if (rng.Chance(0.5)) co_return co_await Move(client, rng, tables, *accounts);
  if (rng.Chance(0.7)) co_return co_await Audit(tables, *accounts);
  co_return (co_await tables->Write(*accounts, AddTo(**accounts, rng.Below(kBankAccounts), {"visits"}, 1),
                                    tables->NewDeadline()))
      .map([](const auto&) {});
}

Async<Status> Bank::Move(int client, Rng rng, table::TableHandler* tables, table::TablePtr accounts) {
  using enum table::Transacted::Outcome;
  const TimePoint now = cluster_->client_clock().Now();
  size_t& number = last_of_client_[client];
  if (number == 0 || now > transfers_[number].began + kTransferRepeatedFor ||
      rng.Chance(transfers_[number].acknowledged ? 0.9 : 0.3)) {
    number = transfers_.size() + 1;
    const uint64_t from = rng.Below(kBankAccounts);
    transfers_[number] = {from, (from + 1 + rng.Below(kBankAccounts - 1)) % kBankAccounts, now};
  }
  Transfer& transfer = transfers_[number];
  const auto amount = static_cast<int64_t>(number);
  std::vector<std::string> attributes{"balance"};
  if (keeps_books_) attributes.push_back(BookOf(number));
  std::vector<table::TableWrite> writes{{accounts, AddTo(*accounts, transfer.from, attributes, -amount)},
                                        {accounts, AddTo(*accounts, transfer.to, attributes, amount)}};
  ++transfer.unknown;
  const Result<table::Transacted> done =
      co_await tables->Transact(std::move(writes), std::to_string(amount), tables->NewDeadline());
  const bool known = done || done.error().code != Errc::kTimeout,
             applied = done && (done->outcome == kCommitted || done->outcome == kRepeated);
  transfer.unknown -= known;
  if (applied && !transfer.acknowledged) transfer.acknowledged = cluster_->client_clock().Now();
  ++(applied ? counts_->writes_ok : known ? counts_->writes_failed : counts_->writes_unknown);
  co_return Status{};
}

Async<Status> Bank::Audit(table::TableHandler* tables, table::TablePtr accounts) {
  std::vector<table::TableGet> gets;
  for (uint64_t account = 0; account < kBankAccounts; ++account)
    gets.push_back({accounts, AccountKey(*accounts, account)});
  const auto items = co_await tables->GetTogether(std::move(gets), SIZE_MAX, tables->NewDeadline());
  const bool complete = items && std::ranges::all_of(*items, [](const auto& got) { return got.has_value(); });
  ++(complete ? counts_->reads : counts_->reads_failed);
  if (!complete) co_return Fail(Errc::kConflict, "the accounts cannot be read together");
  int64_t sum = 0;
  for (const std::optional<table::Got>& got : *items) sum += BalanceOf(got->item.value_or(""));
  if (sum != 0) violations_->push_back({"P22", kTablesType, fmt::format("the accounts have the sum {}", sum)});
  co_return Status{};
}

Status Bank::CheckRecords(const std::vector<table::StreamRecord>& records,
                          const std::multiset<table::Item>& accounts) const {
  std::map<int64_t, int> changes;  // By amount.
  std::multiset<table::Item> replayed;
  for (const table::StreamRecord& record : records) {
    ++changes[BalanceOf(record.new_image) - BalanceOf(record.old_image)];
    replayed.erase(record.old_image);
    replayed.insert(record.new_image);
  }
  if (replayed != accounts) return Fail(Errc::kConflict, "the stream does not replay to the accounts");
  for (const auto& [number, transfer] : transfers_) {
    const int paid = changes[-static_cast<int64_t>(number)], received = changes[static_cast<int64_t>(number)];
    if (paid == received &&
        (paid == 0 ? !transfer.acknowledged : paid == 1 && (transfer.acknowledged || transfer.unknown > 0)))
      continue;
    return Fail(Errc::kConflict, fmt::format("transfer {} was paid {} and received {} times; acknowledged: {}", number,
                                             paid, received, transfer.acknowledged.has_value()));
  }
  return {};
}

Status Bank::CheckCut(const std::set<table::Item>& accounts, TimePoint has_before, TimePoint lacks_after) const {
  std::array<std::string_view, kBankAccounts> items;
  int64_t sum = 0;
  for (const table::Item& item : accounts) {
    items.at(std::stoul(table::TextIn(item, "id"))) = item;
    sum += BalanceOf(item);
  }
  for (const auto& [number, transfer] : transfers_) {
    const int64_t paid = -AmountIn(items[transfer.from], BookOf(number)),
                  received = AmountIn(items[transfer.to], BookOf(number));
    if (paid == received &&
        (paid == 0 ? transfer.acknowledged.value_or(TimePoint::max()) >= has_before : transfer.began <= lacks_after))
      continue;
    return Fail(
        Errc::kConflict,
        fmt::format(
            "{} was paid and {} received for transfer {}, which began at {:.3f} s and was acknowledged at {:.3f} s",
            paid, received, number, SecondsAt(transfer.began), SecondsAt(transfer.acknowledged.value_or(TimePoint()))));
  }
  return sum == 0 ? Status() : Fail(Errc::kConflict, fmt::format("the accounts have the sum {}", sum));
}

std::vector<TimePoint> Bank::DrawTimesOfTransfers(Rng& rng) const {
  std::vector<TimePoint> times;
  for (const auto& [number, transfer] : transfers_) {
    if (transfer.acknowledged)
      times.push_back(transfer.began + Duration(rng.Between(0, (*transfer.acknowledged - transfer.began).count())));
  }
  return times;
}

Async<Status> Bank::Inspect(table::TableHandler* tables, std::map<Bytes, std::multiset<table::Item>>* stored) {
  const Result<table::TablePtr> accounts = co_await OpenAccounts(tables);
  if (!accounts) co_return Fail(accounts.error());
  const Bytes bucket = (*accounts)->layout.Bucket((*accounts)->schema(), nullptr);
  const std::multiset<table::Item> items = (*stored)[bucket];
  stored->erase(bucket);
  if (Status audited = co_await Audit(tables, *accounts); !audited) co_return audited;
  if (!WereClocksRight(cluster_)) co_return Status{};
  const auto streams = co_await tables->ListStreams("", "", 1000, tables->NewDeadline());
  if (!streams) co_return Fail(streams.error());
  for (const table::StreamEntry& entry : *streams) {
    if ((entry.stream.state != table::State::kActive || entry.stream.is_splitting()) && entry.closed_us == 0)
      co_return Fail(Errc::kConflict, "a stream does not settle");
    const auto records = co_await ReadWholeStream(tables, entry.table + '/' + entry.stream.label);
    if (!records) co_return Fail(records.error());
    if (Status exact = entry.table == "accounts" ? CheckRecords(*records, items) : Status(); !exact) co_return exact;
  }
  co_return Status{};
}

}  // namespace dynamo::sim

#include "tests/sim/cluster/table_workload.h"

#include <fmt/format.h>

#include "node/core/table/expression/document.h"
#include "node/core/table/stream_shards.h"
#include "tests/lib/table_items.h"

namespace dynamo::sim {
namespace {

constexpr int kFirstTableClient = 6001;  // Above the clients of the other workloads.
constexpr int kTableClients = 6, kBankClients = 3;
constexpr uint64_t kCollections = 4, kItemsOfCollection = 8, kTags = 50;
constexpr Duration kTableCallMax = std::chrono::seconds(20), kTablesRestWithin = std::chrono::minutes(3);

std::map<std::string, table::OwnedValue> TableKey(uint64_t collection, uint64_t item) {
  return {{"pk", table::Text(std::to_string(collection))}, {"sk", table::Text(std::to_string(item))}};
}

// Later items are used less often, so that owners miss their last change.
std::map<std::string, table::OwnedValue> DrawTableKey(Rng& rng) {
  const uint64_t collection = rng.Below(kCollections);
  return TableKey(collection, rng.Below(1 + rng.Below(kItemsOfCollection)));
}

// Those of items, indexes, feeds, queues and prepared writes of which any disk has an object.
std::set<Bytes> StoredTableBuckets(SimCluster* cluster) {
  using enum table::BucketKind;
  std::set<Bytes> buckets;
  for (size_t node = 0; node < cluster->size(); ++node) {
    for (const auto& [storage_key, object] : cluster->node(node).disk().applied(ColumnFamily::kObjects)) {
      const Bytes bucket = ParseStorageKey(storage_key).value().bucket;
      if (std::set{kItems, kLocalIndex, kGlobalIndex, kFeeds, kParked, kPrepared}.contains(table::KindOf(bucket)))
        buckets.insert(bucket);
    }
  }
  return buckets;
}

// `with_check`: of an item that nothing writes, mostly in another partition.
Async<Result<table::Written>> WriteInTransaction(table::TableHandler* tables, table::TableWrite write,
                                                 bool with_check) {
  std::vector writes(1, write);
  if (with_check)
    writes.push_back({write.table, {table::WriteItem::Kind::kCheck, table::ItemWith(TableKey(kCollections, 0))}});
  const Result<table::Transacted> done = co_await tables->Transact(std::move(writes), "", tables->NewDeadline());
  if (!done) co_return Fail(done.error());
  const Result<table::Written>& last = done->writes.back();
  co_return last && last->outcome == table::Written::Outcome::kDone ? done->writes.front() : last;
}

}  // namespace

Async<Result<std::vector<table::Item>>> ReadAllPages(table::TableHandler* tables, table::TablePtr table,
                                                     table::PageRequest request) {
  for (std::vector<table::Item> items;;) {
    const Result<table::ItemPage> page = co_await tables->Read(table, request, tables->NewDeadline());
    if (!page) co_return Fail(page.error());
    std::ranges::move(ItemsIn(page->selected), std::back_inserter(items));
    if (!page->selected.through) co_return items;
    request.range.KeepAfter(*page->selected.through);
  }
}

Status TableWorkload::Create() {
  return plan_.tables ? CreateType(cluster_, {kTablesType, {ConflictPolicy::kConsistent, plan_.n_val}}) : Status();
}

void TableWorkload::Start(Clients* clients) {
  if (plan_.tables)
    clients->Start(kFirstTableClient, kTableClients + kBankClients, plan_.think_max,
                   std::bind_front(&TableWorkload::Operate, this));
}

Async<> TableWorkload::Operate(int id, Rng rng, std::string* changed) {
  *changed = kTablesType;
  const size_t node = rng.Below(cluster_->size());
  if (plan_.splits && rng.Chance(0.06)) {
    const auto work = rng.Chance(0.5) ? &TableWorkload::Split : &TableWorkload::ReadStream;
    const std::string table = rng.Chance(0.5) ? "orders" : "accounts";
    static_cast<void>(co_await cluster_->OnTables(node, std::bind_front(work, this, table), kTableCallMax));
    co_return;
  }
  if (id >= kFirstTableClient + kTableClients) {
    static_cast<void>(co_await cluster_->OnTables(node, std::bind_front(&Bank::Use, &bank_, id, rng), kTableCallMax));
    co_return;
  }
  const auto work = id == kFirstTableClient ? &TableWorkload::Administer : &TableWorkload::Use;
  static_cast<void>(co_await cluster_->OnTables(node, std::bind_front(work, this, rng), kTableCallMax));
}

Async<Result<table::TablePtr>> TableWorkload::Load(table::TableHandler* tables) {
  const uint64_t began = ++events_;
  Result<table::TablePtr> table = co_await tables->Load("orders", tables->NewDeadline());
  if (!table && table.error().code != Errc::kNotFound) co_return table;
  const uint64_t current = table ? (*table)->schema().id : 0;
  for (auto& [id, history] : histories_) {
    if (id != current && history.known_at < began) history.freed_at = std::min(history.freed_at, ++events_);
  }
  if (table) histories_.emplace(current, TableHistory{++events_});
  co_return table;
}

Async<Status> TableWorkload::Administer(Rng rng, table::TableHandler* tables) {
  const Result<table::TablePtr> table = co_await Load(tables);
  if (!table) {
    table::Definition orders = table::Orders();
    if (rng.Chance(0.3)) orders.schema.indexes.push_back(table::ByTag());
    co_return (co_await tables->Create(std::move(orders), tables->NewDeadline())).map([](const auto&) {});
  }
  table::Definition next = (*table)->definition;
  const bool has_index = next.schema.indexes.back().global;
  if (next.state != table::State::kActive || !rng.Chance(has_index ? 0.06 : 0.3)) co_return Status{};
  if (rng.Chance(0.3)) {
    std::optional<table::Stream>& stream = next.schema.stream;
    if (stream && stream->state == table::State::kActive) stream->state = table::State::kDeleting;
    if (!stream) stream = table::WithBothImages(std::to_string(++events_));
  } else if (rng.Chance(has_index ? 0.4 : 0.1)) {
    next.state = table::State::kDeleting;
  } else if (has_index) {
    next.schema.indexes.back().state = table::State::kDeleting;
  } else {
    next.schema.indexes.push_back(table::ByTag());
  }
  co_return (co_await tables->Replace(*table, std::move(next), tables->NewDeadline())).map([](const auto&) {});
}

// Also while another split has not ended.
Async<Status> TableWorkload::Split(std::string name, table::TableHandler* tables) {
  const Result<table::TablePtr> table = co_await tables->Load(name, tables->NewDeadline());
  if (!table) co_return Fail(table.error());
  table::Definition next = (*table)->definition;
  std::optional<table::Stream>& stream = next.schema.stream;
  if (next.state != table::State::kActive || !stream || stream->state != table::State::kActive) co_return Status{};
  if (!table::SplitStream(table::CountNewestShards(*stream) + 1, cluster_->client_clock().WallNow(), &*stream))
    co_return Status{};
  co_return (co_await tables->Replace(*table, std::move(next), tables->NewDeadline())).map([](const auto&) {});
}

// A reader that takes the shards in their order sees each item's records in order, at any time.
Async<Status> TableWorkload::ReadStream(std::string name, table::TableHandler* tables) {
  const Result<table::TablePtr> table = co_await tables->Load(name, tables->NewDeadline());
  if (!table || !(*table)->schema().stream) co_return Status{};
  const auto records = co_await ReadWholeStream(tables, name + '/' + (*table)->schema().stream->label);
  ++(records ? counts_.reads : counts_.reads_failed);
  if (!records && records.error().message.ends_with(kStreamOutOfOrder) && WereClocksRight(cluster_))
    Report(records.error().message);
  co_return Status{};
}

Async<Status> TableWorkload::Use(Rng rng, table::TableHandler* tables) {
  Result<table::TablePtr> table = tables->Cached("orders");
  if (*table == nullptr || !histories_.contains((*table)->schema().id) || rng.Chance(0.05))
    table = co_await Load(tables);
  if (!table) co_return Fail(table.error());
  if (rng.Chance(0.75)) co_return co_await Write(rng, tables, *table);
  if (rng.Chance(0.7)) co_return co_await ReadPages(rng, tables, *table);
  std::vector<table::Item> keys(1 + rng.Below(3));
  for (table::Item& key : keys) key = table::ItemWith(DrawTableKey(rng));
  const uint64_t began = ++events_;
  const std::vector<Result<table::Got>> items =
      co_await tables->GetEach(*table, keys, {}, /*consistent=*/true, tables->NewDeadline());
  for (size_t i = 0; i < keys.size(); ++i) {
    const Result<table::Got>& got = items[i];
    ++(got ? counts_.reads : counts_.reads_failed);
    if (got)
      histories_[(*table)->schema().id].items[keys[i]].reads.push_back({got->item.value_or(""), began, ++events_});
  }
  co_return Status{};
}

Async<Status> TableWorkload::Write(Rng rng, table::TableHandler* tables, table::TablePtr table) {
  std::map<std::string, table::OwnedValue> attributes = DrawTableKey(rng);
  TableHistory& history = histories_[table->schema().id];
  std::vector<ItemWrite>& writes = history.items[table::ItemWith(attributes)].writes;
  const bool deletes = rng.Chance(0.2), expires = rng.Chance(0.1);
  const uint64_t began = ++events_;
  // Some items are too large for the key index.
  attributes["write"] = table::Text(std::to_string(began) + std::string(rng.Chance(0.05) ? 5000 : 0, ' '));
  // With a stream and an index, the entry of such an item takes several batches.
  if (began % 199 == 0) attributes["list"] = table::LargestList();
  if (rng.Chance(0.9)) attributes["tag"] = table::Text(std::to_string(rng.Below(kTags)));
  if (expires) attributes["ttl"] = table::Number(std::to_string(cluster_->client_clock().WallNow() / 1'000'000 - 60));
  table::WriteItem write{deletes ? table::WriteItem::Kind::kDelete : table::WriteItem::Kind::kPut,
                         table::ItemWith(attributes)};
  const size_t place = writes.size();
  writes.push_back({deletes ? "" : write.item, expires, began});
  const Result<table::Written> written =
      co_await (rng.Chance(0.25) ? WriteInTransaction(tables, {table, std::move(write)}, began % 2 == 0)
                                 : tables->Write(table, std::move(write), tables->NewDeadline()));
  if (written && written->outcome == table::Written::Outcome::kDone) {
    ++counts_.writes_ok;
    writes[place].ended = ++events_;
    if (began > history.freed_at) Report(fmt::format("write {} went to a table whose name was free", began));
  } else {
    writes[place].refused = written || written.error().code != Errc::kTimeout;
    ++(writes[place].refused ? counts_.writes_failed : counts_.writes_unknown);
  }
  co_return Status{};
}

// The pages count as a read of each key in their range, so a gap is a read that has found nothing.
Async<Status> TableWorkload::ReadPages(Rng rng, table::TableHandler* tables, table::TablePtr table) {
  const table::Schema& schema = table->schema();
  const table::OwnedValue collection = DrawTableKey(rng).at("pk");
  const table::Value fixed[] = {collection};
  table::PageRequest request{table->layout.Segment(schema, nullptr), {}, 2 + rng.Below(12), /*consistent=*/true};
  if (rng.Chance(0.8)) {
    request.range = table->layout.Query(schema, nullptr, fixed);
    request.range.backward = rng.Chance(0.5);
  }
  const uint64_t began = ++events_;
  Result<std::vector<table::Item>> items = co_await ReadAllPages(tables, table, request);
  ++(items ? counts_.reads : counts_.reads_failed);
  if (!items) co_return Fail(items.error());
  if (request.range.backward) std::ranges::reverse(*items);
  std::map<Bytes, table::Item> found;
  for (const table::Item& item : *items) {
    const Bytes place = table->layout.NameOf(schema, nullptr, item).value().key;
    if (!request.range.Contains(place) || found.lower_bound(place) != found.end())
      Report("pages are out of order, or of range");
    found[place] = item;
  }
  for (auto& [key, history] : histories_[schema.id].items) {
    const Bytes place = table->layout.NameOf(schema, nullptr, key).value().key;
    if (request.range.Contains(place)) history.reads.push_back({found[place], began, ++events_});
  }
  co_return Status{};
}

bool TableWorkload::ItemHistory::Explains(const ItemRead& read) const {
  uint64_t replaced_before = 0;
  for (const ItemWrite& write : writes) {
    if (write.ended < read.began) replaced_before = std::max(replaced_before, write.began);
  }
  return std::ranges::any_of(writes, [&](const ItemWrite& write) {
    const bool matches = write.item == read.found || (write.may_expire && read.found.empty());
    return matches && !write.refused && write.began < read.ended && write.ended >= replaced_before;
  });
}

Async<Status> TableWorkload::Inspect(table::TableHandler* tables) {
  static_cast<void>(co_await tables->Create(table::Orders(), tables->NewDeadline()));
  const Result<std::vector<table::Task>> tasks = co_await tables->Tasks(tables->NewDeadline());
  const Result<table::TablePtr> loaded = co_await Load(tables);
  if (!tasks || !loaded) co_return Fail(tasks ? loaded.error() : tasks.error());
  const table::Table& table = **loaded;
  if (!tasks->empty() || !table.definition.settled()) co_return Fail(Errc::kConflict, "a task does not end");

  const uint64_t began = ++events_;
  std::map<Bytes, std::multiset<table::Item>> stored;
  for (const Bytes& bucket : StoredTableBuckets(cluster_)) {
    const table::PageRequest all{.range = {bucket}, .consistent = true};
    const Result<std::vector<table::Item>> items = co_await ReadAllPages(tables, *loaded, all);
    if (!items)
      co_return Fail(Errc::kConflict,
                     "a feed or a prepared write stays, or a bucket cannot be read: " + items.error().message);
    if (!items->empty()) stored[bucket] = {items->begin(), items->end()};
  }
  const auto take = [&](const table::Index* index) {
    auto bucket = stored.extract(table.layout.Bucket(table.schema(), index));
    return bucket ? std::move(bucket.mapped()) : std::multiset<table::Item>();
  };
  std::multiset<table::Item> tagged;
  std::map<table::Item, table::Item> by_key;
  for (const table::Item& item : take(nullptr)) {
    if (table::AttributeOf(item, "ttl")) co_return Fail(Errc::kConflict, "an expired item stays");
    if (table::AttributeOf(item, "tag")) tagged.insert(item);
    by_key[table::Project(item, KeyPaths(table.schema(), nullptr))] = item;
  }
  for (auto& [key, history] : histories_[table.schema().id].items)
    history.reads.push_back({by_key[key], began, ++events_});
  for (const table::Index& index : table.schema().indexes) {
    if (take(&index) != tagged)
      co_return Fail(Errc::kConflict, fmt::format("the {} index differs from its table", index.name));
  }
  if (Status whole = co_await bank_.Inspect(tables, &stored); !whole) co_return whole;
  co_return stored.empty() ? Status{} : Fail(Errc::kConflict, "objects of a deleted table or index stay");
}

Async<std::vector<oracle::Violation>> TableWorkload::Check() {
  if (!plan_.tables) co_return violations_;
  Clock& clock = cluster_->client_clock();
  size_t node = 0;
  while (cluster_->IsOut(node)) ++node;
  Status rests;
  for (const TimePoint until = clock.Now() + kTablesRestWithin; clock.Now() < until;) {
    rests = co_await cluster_->OnTables(node, std::bind_front(&TableWorkload::Inspect, this), kTablesRestWithin);
    if (rests) break;
    co_await SleepUntil(cluster_->clients(), clock, clock.Now() + std::chrono::seconds(5));
  }
  if (!rests) Report(rests.error().message);
  for (const auto& [id, table] : histories_) {
    for (const auto& [key, history] : table.items) {
      for (const ItemRead& read : history.reads) {
        if (history.Explains(read)) continue;
        Report(fmt::format("read {} of item {}/{} has found write '{}'", read.began, table::TextIn(key, "pk"),
                           table::TextIn(key, "sk"), table::TextIn(read.found, "write").substr(0, 8)));
      }
    }
  }
  co_return violations_;
}

}  // namespace dynamo::sim

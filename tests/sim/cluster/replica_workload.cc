#include "tests/sim/cluster/replica_workload.h"

#include <fmt/format.h>

#include "node/core/table/replication.h"
#include "tests/lib/table_items.h"
#include "tests/sim/cluster/table_workload.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using WriteKind = table::WriteItem::Kind;

constexpr uint64_t kAnchors = 6, kChangedItems = 24;

// Each item is a collection of its own, so the items spread over the partitions.
std::map<std::string, table::OwnedValue> ReplicatedKey(const std::string& name) {
  return {{"pk", table::Text(name)}, {"sk", table::Text("s")}};
}

Bytes PlaceOfItem(const table::Table& table, const table::Item& item) {
  return table.layout.NameOf(table.schema(), nullptr, item).value().key;
}

std::string NameInKey(const Bytes& key) {
  return table::TextIn(table::KeyAttributesOf(table::Orders().schema.key, key).value(), "pk");
}

table::ReplicaPhase PhaseOf(const table::Definition& definition) {
  return definition.replication ? definition.replication->phase() : table::ReplicaPhase::kActive;
}

template <class T>
Status Ignoring(const Result<T>& result) {
  return result.map([](const T&) {});
}

Async<Status> DeleteReplica(table::TableHandler* tables, table::TablePtr table) {
  table::Definition next = table->definition;
  if (Status begun = table::BeginDeletion(&next); !begun) co_return begun;
  co_return Ignoring(co_await tables->Replace(table, std::move(next), tables->NewDeadline()));
}

}  // namespace

table::ReplicaHandler* ReplicasBeside(SimNode* node, const table::TableHandler* tables) {
  ShardIndex shard = 0;
  while (&node->service().tables(shard) != tables) ++shard;
  return &node->service().replicas(shard);
}

void ReplicaWorkload::Report(const char* property, std::string what) {
  if (group_->say) group_->say("VIOLATION " + what);
  group_->result.violations.push_back({property, kTablesType, std::move(what)});
}

Async<Status> ReplicaWorkload::RunAt(std::string site, Work work) {
  const size_t node = group_->AnyMember(site);
  SimCluster& cluster = (*group_)[site];
  return cluster.OnTables(node, std::bind_front(work, this, site, &cluster.node(node)), 30s);
}

Async<> ReplicaWorkload::KeepRunning(std::string site, Work work, Duration pause_max) {
  SimCluster& cluster = (*group_)[site];
  for (++running_; !stopped_;) {
    static_cast<void>(co_await RunAt(site, work));
    const Duration pause(rng_.Between(1000, pause_max.count()));
    co_await SleepUntil(cluster.clients(), cluster.client_clock(), cluster.client_clock().Now() + pause);
  }
  --running_;
}

Status ReplicaWorkload::Create() {
  const std::string first = group_->AnyOf(group_->names());
  return group_->world.Await((*group_)[first].clients(), RunAt(first, &ReplicaWorkload::Fill));
}

Async<Status> ReplicaWorkload::Fill(std::string site, SimNode* /*node*/, table::TableHandler* tables) {
  table::Definition orders = table::Orders();
  orders.schema.stream = table::WithBothImages(orders.latest_stream_label = "first");
  if (rng_.Chance(0.5)) orders.schema.indexes.push_back(table::ByTag());
  if (auto created = co_await tables->Create(std::move(orders), tables->NewDeadline()); !created)
    co_return Ignoring(created);
  const Result<table::TablePtr> table = co_await tables->Load("orders", tables->NewDeadline());
  Status filled = Ignoring(table);
  for (uint64_t i = 0; filled && i < kAnchors; ++i) {
    std::vector<table::WriteItem> anchor(1,
                                         {WriteKind::kPut, table::ItemWith(ReplicatedKey(fmt::format("anchor{}", i)))});
    filled = co_await WriteAll(site, tables, *table, std::move(anchor));
  }
  co_return filled;
}

void ReplicaWorkload::Start() {
  for (auto& [site, cluster] : group_->sites) {
    const Duration think_max = rng_.Chance(0.5) ? 300ms : 3s;
    for (int client = 0; client < 2; ++client)
      cluster.clients().Spawn(KeepRunning(site, &ReplicaWorkload::Use, think_max));
    cluster.clients().Spawn(KeepRunning(site, &ReplicaWorkload::Administer, 3s));
    cluster.clients().Spawn(WatchLag(site));
  }
}

// ---- Clients

table::WriteItem ReplicaWorkload::DrawWrite(const std::string& name) {
  std::map<std::string, table::OwnedValue> attributes = ReplicatedKey(name);
  if (rng_.Chance(deletions_)) return {WriteKind::kDelete, table::ItemWith(attributes)};
  attributes["write"] = table::Text(std::to_string(++values_) + std::string(rng_.Chance(0.03) ? 60'000 : 0, ' '));
  if (rng_.Chance(0.8)) attributes["tag"] = table::Text(std::to_string(rng_.Below(10)));
  const WallMicros now = group_->sites.at("a").client_clock().WallNow();
  if (rng_.Chance(0.08)) attributes["ttl"] = table::Number(std::to_string(now / 1'000'000 - 60));
  return {WriteKind::kPut, table::ItemWith(attributes)};
}

Async<Status> ReplicaWorkload::Use(std::string site, SimNode* /*node*/, table::TableHandler* tables) {
  Result<table::TablePtr> table = tables->Cached("orders");
  if (*table == nullptr) table = co_await tables->Load("orders", tables->NewDeadline());
  if (!table) co_return Fail(table.error());
  const bool reads_anchor = rng_.Chance(0.1);
  const std::string name = reads_anchor ? fmt::format("anchor{}", rng_.Below(kAnchors))
                                        : std::to_string(rng_.Below(1 + rng_.Below(kChangedItems)));
  std::vector writes(1, DrawWrite(name));
  if (reads_anchor || rng_.Chance(0.15)) {
    const Result<table::Got> got = co_await tables->Get(*table, table::ItemWith(ReplicatedKey(name)), {},
                                                        /*consistent=*/true, tables->NewDeadline());
    ++(got ? group_->result.operations.reads : group_->result.operations.reads_failed);
    if (got && reads_anchor && !got->item) Report("P27", fmt::format("{} serves the table without {}", site, name));
    if (!got || reads_anchor) co_return Ignoring(got);
    // A write that changes nothing.
    if (got->item) writes.front() = {WriteKind::kPut, *got->item};
  } else if (rng_.Chance(0.1)) {
    writes.clear();
    const table::OwnedValue value = table::Text(std::to_string(++values_));
    for (const char* part : {"left", "right"}) {
      std::map<std::string, table::OwnedValue> attributes = ReplicatedKey(part);
      attributes["write"] = value;
      writes.push_back({WriteKind::kPut, table::ItemWith(attributes)});
    }
  } else if (rng_.Chance(0.2)) {
    writes.push_back(DrawWrite(std::to_string(kChangedItems + rng_.Below(3))));
  }
  co_return co_await WriteAll(std::move(site), tables, *table, std::move(writes));
}

Async<Status> ReplicaWorkload::WriteAll(std::string site, table::TableHandler* tables, table::TablePtr table,
                                        std::vector<table::WriteItem> writes) {
  std::vector<Write*> noted;
  std::vector<table::TableWrite> parts;
  for (const table::WriteItem& write : writes) {
    noted.push_back(&writes_.emplace_back(site, PlaceOfItem(*table, write.item),
                                          write.kind == WriteKind::kPut ? write.item : "", group_->world.now()));
    parts.push_back({table, write});
  }
  Result<bool> done;
  if (writes.size() == 1) {
    done =
        (co_await tables->Write(table, writes.front(), tables->NewDeadline())).map([](const table::Written& written) {
          return written.outcome == table::Written::Outcome::kDone;
        });
  } else {
    done =
        (co_await tables->Transact(std::move(parts), "", tables->NewDeadline())).map([](const table::Transacted& all) {
          return all.outcome == table::Transacted::Outcome::kCommitted;
        });
  }
  OperationCounts& counts = group_->result.operations;
  const bool refused = done == false || (!done && done.error().code != Errc::kTimeout);
  ++(done == true ? counts.writes_ok : refused ? counts.writes_failed : counts.writes_unknown);
  for (Write* const write : noted) {
    write->refused = refused;
    if (done != true) continue;
    write->ended = group_->world.now();
    write->stamp = stamps_.BornAt(site, write->key, write->began);
    if (group_->say)
      group_->say(
          fmt::format("{} has written {}: '{:.8}'", site, NameInKey(write->key), table::TextIn(write->item, "write")));
  }
  if (done == true && deleted_at_[site] < noted.front()->began) serves_since_.try_emplace(site, group_->world.now());
  co_return Ignoring(done);
}

// Only one site at a time is told to leave, and only while two others serve, so the table survives a lost site.
Async<Status> ReplicaWorkload::Administer(std::string site, SimNode* node, table::TableHandler* tables) {
  const Result<table::TablePtr> table = co_await tables->Load("orders", tables->NewDeadline());
  if (!table || (*table)->definition.state != table::State::kActive || site == lost_) co_return Ignoring(table);
  table::ReplicaHandler* const replicas = ReplicasBeside(node, tables);
  table::Definition next = (*table)->definition;
  const std::string other = group_->AnyOf(group_->names());
  const std::vector<table::ListedReplica> listed = next.replication.value_or(table::Replication()).shared.replicas;
  if (PhaseOf(next) == table::ReplicaPhase::kStale && site != rolled_back_) Report("P29", site + " is called stale");
  if (other != site && std::ranges::count(listed, other, &table::ListedReplica::site) == 0)
    co_return Ignoring(co_await replicas->Add(*table, {other}, tables->NewDeadline()));
  const bool may_shrink =
      std::ranges::count(listed, table::ReplicaPhase::kActive, &table::ListedReplica::phase) > 2 &&
      std::ranges::none_of(deleted_at_, [](const auto& each) { return each.second != TimePoint(); });
  if (may_shrink && lost_.empty() && rng_.Chance(0.1)) {
    deleted_at_[other] = TimePoint::max();
    serves_since_.erase(other);
    if (group_->say) group_->say(fmt::format("{} deletes the replica at {}", site, other));
    if (other == site) co_return co_await DeleteReplica(tables, *table);
    co_return Ignoring(co_await replicas->Remove(*table, other, tables->NewDeadline()));
  }
  if (!next.replication || !rng_.Chance(0.05)) co_return Status{};
  std::vector<table::Index>& indexes = next.schema.indexes;
  if (const auto index = std::ranges::find(indexes, true, &table::Index::global); index != indexes.end()) {
    index->state = table::State::kDeleting;
  } else {
    indexes.push_back(table::ByTag());
  }
  co_return Ignoring(co_await replicas->Replace(*table, std::move(next), tables->NewDeadline()));
}

// ---- The lag

Async<> ReplicaWorkload::WatchLag(std::string site) {
  SimCluster& cluster = (*group_)[site];
  for (++running_; !stopped_;) {
    const TimePoint asked = group_->world.now();
    const auto report = co_await cluster.ReportSites(group_->AnyMember(site), 5s);
    for (const SiteStatus& other : report.value_or(std::vector<SiteStatus>())) {
      for (const SiteStatus::Table& table : other.tables) {
        if (table.lag) CheckLag(site, other.name, asked - *table.lag);
        // A site's lag may rest on wall clocks.
        const bool counts = table.state >= SiteStatus::Table::State::kComparing && group_->clocks_are_right;
        if (counts && other.lag) CheckLag(site, other.name, asked - *other.lag);
      }
    }
    co_await SleepUntil(cluster.clients(), cluster.client_clock(), cluster.client_clock().Now() + 400ms);
  }
  --running_;
}

// A replica that was seeded later may have seen neither an item nor its delete marker.
void ReplicaWorkload::CheckLag(const std::string& from, const std::string& to, TimePoint through) {
  const auto since = serves_since_.find(to);
  if (since == serves_since_.end() || from == rolled_back_ || to == rolled_back_ || deleted_at_[from] != TimePoint())
    return;
  for (const Write& write : writes_) {
    if (write.site != from || write.began < since->second || write.ended >= through ||
        stamps_.HighestEver(to, write.key) >= write.stamp)
      continue;
    return Report("P28", fmt::format("the lag from {} to {} hides a write of {}", from, to, NameInKey(write.key)));
  }
}

// ---- At rest

Async<Status> ReplicaWorkload::CheckCopies(table::TableHandler* tables, const Replica* replica) {
  const table::Table& table = *replica->table;
  std::multiset<table::Item> tagged;
  for (const auto& [key, item] : replica->items) {
    if (table::AttributeOf(item, "ttl") && group_->clocks_are_right)
      co_return Fail(Errc::kConflict, "an expired item stays");
    if (table::AttributeOf(item, "tag")) tagged.insert(item);
  }
  for (const table::Index& index : table.schema().indexes) {
    const table::PageRequest all{table.layout.Segment(table.schema(), &index), {index.id}};
    const auto entries = co_await ReadAllPages(tables, replica->table, all);
    if (!entries) co_return Fail(entries.error());
    if (std::multiset<table::Item>(entries->begin(), entries->end()) != tagged)
      co_return Fail(Errc::kConflict, fmt::format("the {} index differs from its replica", index.name));
  }
  const auto records = co_await ReadWholeStream(tables, "orders/" + table.schema().stream->label);
  if (!records) co_return Fail(records.error());
  std::map<Bytes, table::Item> replayed;
  for (const table::StreamRecord& record : *records) {
    if (record.old_image == record.new_image) co_return Fail(Errc::kConflict, "a record of the stream changes nothing");
    replayed[PlaceOfItem(table, record.key)] = record.new_image;
  }
  std::erase_if(replayed, [](const auto& each) { return each.second.empty(); });
  co_return replayed == replica->items ? Status() : Fail(Errc::kConflict, "the stream does not replay to its replica");
}

Async<Status> ReplicaWorkload::Inspect(std::string site, SimNode* /*node*/, table::TableHandler* tables) {
  const Result<std::vector<table::Task>> tasks = co_await tables->Tasks(tables->NewDeadline());
  if (!tasks || !tasks->empty()) co_return Fail(tasks ? Error{Errc::kConflict, "a task does not end"} : tasks.error());
  const Result<table::TablePtr> table = co_await tables->Load("orders", tables->NewDeadline());
  if (!table) co_return table.error().code == Errc::kNotFound ? Status() : Fail(table.error());
  const table::Definition& definition = (*table)->definition;
  if (PhaseOf(definition) == table::ReplicaPhase::kStale) {
    if (site != rolled_back_) Report("P29", site + " is called stale");
    static_cast<void>(co_await DeleteReplica(tables, *table));
  }
  if (PhaseOf(definition) != table::ReplicaPhase::kActive || !definition.settled())
    co_return Fail(Errc::kConflict,
                   fmt::format("the replica stays in phase {}", static_cast<int>(PhaseOf(definition))));
  const table::PageRequest all{.range = (*table)->layout.Segment(definition.schema, nullptr), .consistent = true};
  const auto items = co_await ReadAllPages(tables, *table, all);
  if (!items) co_return Fail(items.error());
  Replica replica{*table};
  for (const table::Item& item : *items) replica.items[PlaceOfItem(**table, item)] = item;
  const Status copies = co_await CheckCopies(tables, &replica);
  if (copies) replicas_[site] = std::move(replica);
  co_return copies;
}

// Only a site that has gone back in time, or that a lost one has parted from, may have a table of its own.
std::string ReplicaWorkload::WhyNotEqual() const {
  for (const auto& [site, replica] : replicas_) {
    const auto& [first_site, first] = *replicas_.begin();
    const std::optional<table::Replication>& own = replica.table->definition.replication;
    if ((own ? own->shared.replicas.size() : 1) != replicas_.size())
      return site + " lists other replicas than there are";
    if (!table::HasSharedSchema(replica.table->schema(), table::SharedSchemaOf(first.table->schema())))
      return fmt::format("the indexes of {} and {} differ", site, first_site);
    const auto [here, there] = std::ranges::mismatch(replica.items, first.items);
    if (here != replica.items.end() || there != first.items.end())
      return fmt::format("{} and {} differ near {}", site, first_site,
                         NameInKey((here != replica.items.end() ? here : there)->first));
  }
  return "";
}

std::string ReplicaWorkload::WhyDeleteMarkersStay() {
  for (const auto& [site, replica] : replicas_) {
    SimCluster& cluster = (*group_)[site];
    for (size_t node = 0; node < cluster.size(); ++node) {
      for (const auto& [storage_key, object] : cluster.node(node).disk().applied(ColumnFamily::kObjects)) {
        const ObjectKey key = ParseStorageKey(storage_key).value();
        const table::BucketKind kind = table::KindOf(key.bucket);
        const bool is_entry = kind == table::BucketKind::kOutbox && key.key.size() > kPrefixBits / 8;
        const bool is_delete_marker = kind == table::BucketKind::kDeleteMarkers && group_->clocks_are_right;
        if ((is_entry || is_delete_marker) && !cluster.IsOut(node) &&
            !table::ValueOfObject(object).value_or("").empty())
          return fmt::format("{} stays at node {} of {}", is_delete_marker ? "a grave" : "an entry of an outbox", node,
                             site);
      }
    }
  }
  return "";
}

std::string ReplicaWorkload::WhyRestless(const SiteNames& live) {
  replicas_.clear();
  std::string why;
  for (const std::string& site : live) {
    const Status rests = group_->world.Await((*group_)[site].clients(), RunAt(site, &ReplicaWorkload::Inspect));
    if (!rests) why += site + ": " + rests.error().message + "; ";
  }
  if (!why.empty()) return why;
  // A table that was not global at the snapshot is an ordinary one afterwards.
  const auto old = replicas_.find(rolled_back_);
  if (old != replicas_.end() && replicas_.size() > 1 && !old->second.table->definition.replication)
    replicas_.erase(old);
  why = WhyNotEqual();
  if (why.empty()) why = WhyDeleteMarkersStay();
  return why.empty() ? group_->WhyLagging(live) : why;
}

// A write of a site that has left may have been only at one that was lost later.
bool ReplicaWorkload::MustStay(const Write& write) const {
  const bool has_left = deleted_at_.contains(write.site) && deleted_at_.at(write.site) != TimePoint();
  const bool is_sound = write.site != lost_ && write.site != rolled_back_;
  return write.ended != TimePoint::max() && is_sound && (!has_left || (lost_.empty() && rolled_back_.empty()));
}

void ReplicaWorkload::JudgeKey(const Bytes& key) {
  const Replica& any = replicas_.begin()->second;
  const table::Item item = any.items.contains(key) ? any.items.at(key) : "";
  const std::string name = NameInKey(key);
  StampWatch::Stamp highest;
  for (const auto& [site, replica] : replicas_) {
    if (site == rolled_back_) continue;
    highest = std::max(highest, stamps_.Highest(site, key));
    if (stamps_.HasReturned(site, key))
      Report("P27", fmt::format("a replaced or deleted {} has returned at {}", name, site));
  }
  const bool is_gone = !highest || highest->deleted;
  if (is_gone ? !item.empty() : table::HashOfItem(item) != highest->hash)
    Report("P27", name + " lacks its highest stamp");

  std::optional<TimePoint> won_by;
  for (const Write& write : writes_) {
    const bool has_expired = item.empty() && table::AttributeOf(write.item, "ttl");
    if (write.key == key && !write.refused && (write.item == item || has_expired))
      won_by = std::max(won_by, {write.ended});
  }
  if (!won_by && !item.empty()) Report("P27", name + " has a value that no client has written");
  for (const Write& write : writes_) {
    if (write.key != key || !MustStay(write)) continue;
    // A loss may have left the site alone, and the writes of an ordinary table have no delete markers.
    const bool is_stamped =
        stamps_.BornAt(write.site, key, write.began) == write.stamp || (lost_.empty() && rolled_back_.empty());
    const bool is_replaced =
        !is_stamped || highest >= write.stamp || (item.empty() && stamps_.WasBuried(key, *write.stamp));
    const bool loses_to_earlier = group_->clocks_are_right && (!won_by || write.began - 100ms > *won_by);
    if (!is_replaced || loses_to_earlier)
      return Report("P27", fmt::format("a write of {} at {} is lost", name, write.site));
  }
}

void ReplicaWorkload::Judge() {
  if (replicas_.empty() && lost_.empty() && rolled_back_.empty()) Report("P27", "the table is gone");
  if (replicas_.size() < 2) return;
  std::set<Bytes> keys;
  for (const Write& write : writes_) keys.insert(write.key);
  for (const Bytes& key : keys) JudgeKey(key);
  // Rule G1. Wrong clocks can give two transactions one time, and a loss can take half of a transaction.
  if (!group_->clocks_are_right || !lost_.empty() || !rolled_back_.empty()) return;
  const Replica& any = replicas_.begin()->second;
  const auto value_of = [&any](const char* name) {
    const auto found = any.items.find(PlaceOfItem(*any.table, table::ItemWith(ReplicatedKey(name))));
    return found == any.items.end() ? "" : table::TextIn(found->second, "write");
  };
  if (value_of("left") != value_of("right")) Report("P27", "two transactions on the same items have each won one");
}

}  // namespace dynamo::sim

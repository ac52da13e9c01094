#include "node/service/values/table/items.h"

#include <map>

#include "node/core/table/expression/document.h"
#include "node/core/table/expression/evaluate.h"
#include "node/core/table/procedures.h"
#include "node/env/async/task_group.h"
#include "node/service/values/table/lock_resolver.h"

namespace dynamo::table {
namespace {

constexpr size_t kItemsOfIndexAtOnce = 8;
// Of a page that has found no item so far.
constexpr size_t kEmptyPartitionsAtOnce = 256;
// A long page ends rather than misses its deadline. A short one does not: applications with little data do not page.
constexpr uint64_t kItemsPerLongPage = 1000;

peer::GroupCall::Mode ReadMode(bool consistent) {
  return consistent ? peer::GroupCall::READ : peer::GroupCall::LEADER_READ;
}

// Rule 16.
template <class Reply>
Async<Result<Reply>> ReadPastLocks(Catalog* catalog, TablePtr table, consistent::Call call, uint64_t index_id = 0) {
  if (call.mode == peer::GroupCall::READ) {
    Result<Reply> first = (co_await catalog->RunFenced(table, &call, index_id)).and_then(Decode<Reply>);
    if (!first) co_return first;
    std::erase_if(first->locks, [&range = call.range](const Lock& lock) {
      return range && (lock.prefix < PrefixOfKey(range->begin) ||
                       (!range->end.empty() && KeyOfPrefix(lock.prefix) >= range->end));
    });
    if (first->locks.empty()) co_return first;
    const Result<bool> decided =
        co_await ResolveLocks(catalog->calls(), std::move(first->locks), Decision::kPending, call.deadline);
    if (!decided) co_return Fail(decided.error());
    if (!*decided) co_return first;
  }
  co_return (co_await catalog->RunFenced(std::move(table), &call, index_id)).and_then(Decode<Reply>);
}

template <class Arguments>
consistent::WideRead WideReadOf(const Arguments& arguments, bool consistent, TimePoint deadline) {
  return {kTablesType, consistent::ProcedureId::kTable, Encode(Arguments::kVerb, arguments), ReadMode(consistent),
          deadline};
}

consistent::Call CallOfPart(const consistent::WideRead& read, const consistent::WideRead::Part& part) {
  consistent::Call call{{read.type, part.partition}, part.keys, read.procedure, read.arguments, read.mode};
  call.range = part.range;
  call.is_part = read.parts.size() > 1;
  return Until(read.deadline, std::move(call));
}

// By part. The parts that the wide read leaves open, and those that meet locks, are calls.
template <class Reply>
Async<std::vector<Result<Reply>>> ReadEach(Catalog* catalog, TablePtr table, consistent::WideRead read,
                                           uint64_t index_id = 0) {
  std::vector<Result<Reply>> replies(read.parts.size());
  if (read.parts.size() == 1) {
    replies.front() = co_await ReadPastLocks<Reply>(catalog, table, CallOfPart(read, read.parts.front()), index_id);
    co_return replies;
  }
  const consistent::WideReplies wide = co_await catalog->ReadWideFenced(table, read);
  std::vector<size_t> open;
  std::vector<Async<Result<Reply>>> calls;
  for (size_t place = 0; place < replies.size(); ++place) {
    Result<Reply>& reply = replies[place];
    if (wide[place]) reply = wide[place]->and_then(Decode<Reply>);
    const bool meets_locks = read.mode == peer::GroupCall::READ && reply && !reply->locks.empty();
    if (wide[place] && !meets_locks) continue;
    open.push_back(place);
    calls.push_back(ReadPastLocks<Reply>(catalog, table, CallOfPart(read, read.parts[place]), index_id));
  }
  std::vector<Result<Reply>> called = co_await AwaitAll(catalog->calls()->shard()->env.scope, std::move(calls));
  for (size_t i = 0; i < open.size(); ++i) replies[open[i]] = std::move(called[i]);
  co_return replies;
}

template <class Get>
Async<Result<typename Get::Reply>> ReadOne(Catalog* catalog, TablePtr table, Item key, Get get, bool consistent,
                                           TimePoint deadline) {
  std::optional<KeyName> name = table->layout.NameOf(table->schema(), nullptr, key);
  if (!name) co_return Fail(WrongKey());
  consistent::Call call = Until(deadline, CallOn({*std::move(name)}, get, ReadMode(consistent)));
  co_return co_await ReadPastLocks<typename Get::Reply>(catalog, std::move(table), std::move(call));
}

class PageReader {
 public:
  PageReader(Catalog* catalog, TablePtr table, PageRequest request, TimePoint deadline)
      : catalog_(catalog),
        shard_(catalog->calls()->shard()),
        deadline_(deadline),
        half_time_(deadline - (deadline - shard_->Now()) / 2),
        table_(std::move(table)),
        request_(std::move(request)),
        whole_range_(request_.range) {}

  Async<Result<ItemPage>> Read() {
    for (uint64_t width = 1; !IsFull() && !at_end_ && !request_.range.empty();) {
      std::vector<Result<Selected>> replies =
          co_await ReadEach<Selected>(catalog_, table_, NextPartitions(width), request_.select.index_id);
      const uint64_t size_before = all().size, scanned_before = all().scanned;
      size_t whole = 0;
      for (; whole < replies.size() && !IsFull(); ++whole) {
        Result<Selected> part = std::move(replies[whole]);
        if (!part) co_return Fail(std::move(part.error()));
        // It is asked again, for what the page has room for.
        if (whole > 0 && (part->scanned > ItemsLeft() || part->size > SizeLeft())) break;
        const std::optional<Bytes> through = part->through;
        if (!request_.reads_items) {
          Add(*std::move(part));
        } else if (Status read = co_await AddItemsOf(std::move(part->items)); !read) {
          co_return Fail(std::move(read.error()));
        }
        if (all().work > kPageWorkMax) co_return Fail(TooMuchWork());
        GoOnAfter(through);
        if (through) break;
      }
      // As many partitions as fill half of the room, if they are like the last ones.
      const uint64_t fitting =
          whole *
          std::min(SizeLeft() / (1 + all().size - size_before),
                   all().scanned == scanned_before ? UINT64_MAX : ItemsLeft() / (all().scanned - scanned_before)) /
          2;
      const uint64_t wider = all().scanned == 0 ? std::min(16 * width, kEmptyPartitionsAtOnce)
                                                : std::min(4 * width, TableCalls::kCallsAtOnce);
      width = whole < replies.size() ? 1 : std::clamp<uint64_t>(fitting, 1, wider);
    }
    if (Status selected = request_.reads_items ? co_await SelectFetched() : Status{}; !selected)
      co_return Fail(std::move(selected.error()));
    if (IsFull()) {
      all().through = NameInRange(all().last_key).value_or(KeyName()).key;
    } else {
      all().last_key.clear();
    }
    co_return std::move(page_);
  }

 private:
  Selected& all() { return page_.selected; }
  uint64_t ItemsLeft() const { return request_.limit - page_.selected.scanned; }
  uint64_t SizeLeft() const {
    return request_.size_max - std::min(request_.size_max, page_.selected.size + page_.item_size);
  }
  bool IsFull() const {
    return ItemsLeft() == 0 || SizeLeft() == 0 ||
           (page_.selected.scanned >= kItemsPerLongPage && shard_->Now() >= half_time_);
  }
  const Index* index() const { return table_->schema().IndexWithId(request_.select.index_id); }
  std::optional<KeyName> NameInRange(std::string_view item) const {
    return table_->layout.NameOf(table_->schema(), index(), item);
  }
  PartitionId FirstPartition() const { return PartitionIn(request_.range.bucket, request_.range.begin); }

  // A partition that has more than its share of the page is read alone next, so that each page gets an item.
  consistent::WideRead NextPartitions(uint64_t width) const {
    SelectItems select = request_.reads_items ? SelectItems{request_.select.index_id} : request_.select;
    select.may_exceed = width == 1;
    select.size_max = SizeLeft() / width;
    consistent::WideRead read = WideReadOf(select, request_.consistent, deadline_);
    for (PartitionId partition = FirstPartition(); read.parts.size() < width && partition < table_->layout.partitions();
         ++partition) {
      Range part = request_.range.Within(partition);
      if (part.empty() || read.parts.size() * read.arguments.size() > kPageSizeMax) break;
      part.keys_max = static_cast<uint32_t>(std::min<uint64_t>(ItemsLeft(), consistent::kPageKeysMax));
      part.bytes_max = std::clamp(select.size_max, MemoryQuota::kUncountedBytes, kSmallPageBytes);
      read.parts.push_back({partition, {}, std::move(part)});
    }
    return read;
  }

  void GoOnAfter(const std::optional<Bytes>& through) {
    if (through) return request_.range.KeepAfter(*through);
    at_end_ = FirstPartition() + 1 == table_->layout.partitions();
    request_.range.BeginAt(FirstKeyIn(request_.range.bucket, FirstPartition() + 1));
  }

  void Add(Selected part) {
    if (part.scanned == 0) return;
    all().items.empty() ? all().items = std::move(part.items) : all().items += part.items;
    all().count += part.count;
    all().scanned += part.scanned;
    all().size += part.size;
    all().work += part.work;
    all().last_key = std::move(part.last_key);
  }

  // `list`: entries of a local index. An item may have moved within the index since its entry was read.
  Async<Status> AddItemsOf(Bytes list) {
    const std::vector<Element> entries = Elements({Type::kList, list}).All();
    for (size_t done = 0; done < entries.size() && !IsFull();) {
      std::vector<Async<Result<Got>>> gets;
      for (size_t i = done; i < std::min(entries.size(), done + kItemsOfIndexAtOnce); ++i)
        gets.push_back(GetOne(catalog_, table_, Item(entries[i].value.payload), {}, request_.consistent, deadline_));
      const std::vector<Result<Got>> items = co_await AwaitAll(shard_->env.scope, std::move(gets));
      for (const Result<Got>& got : items) {
        if (!got) co_return Fail(got.error());
        const std::string_view entry = entries[done++].value.payload;
        if (IsFull() || !got->item) continue;
        Add({{}, 0, /*scanned=*/1, ItemSize(entry), Project(entry, KeyPaths(table_->schema(), index())), {}});
        fetched_[table_->layout.NameOf(table_->schema(), nullptr, entry).value_or(KeyName())] = *got->item;
        page_.item_size += got->size;
        page_.item_units += ReadUnits(got->size);
      }
    }
    co_return Status{};
  }

  // In the order that the items have now.
  Async<Status> SelectFetched() {
    std::vector<std::pair<Bytes, std::string_view>> sorted;
    for (const auto& [name, item] : fetched_) {
      if (auto entry = NameInRange(item); entry && whole_range_.Contains(entry->key))
        sorted.emplace_back(std::move(entry->key), item);
    }
    std::ranges::sort(sorted);
    if (whole_range_.backward) std::ranges::reverse(sorted);
    for (const auto& [key, item] : sorted) {
      const uint64_t turns = all().work / kTurnWork;
      if (Status tested = SelectItem(request_.select, item, &all()); !tested) co_return tested;
      if (all().work > kPageWorkMax) co_return Fail(TooMuchWork());
      if (all().work / kTurnWork > turns) co_await shard_->env.scope->Yield();
    }
    co_return Status{};
  }

  Catalog* catalog_;
  LocalShard* shard_;
  const TimePoint deadline_, half_time_;
  TablePtr table_;
  PageRequest request_;  // Its range is what is left.
  const Range whole_range_;
  std::map<KeyName, Item> fetched_;  // For entries of an index, by their names in the table.
  ItemPage page_;
  bool at_end_ = false;
};

}  // namespace

// Repeats the call while a transaction has the item locked. RunFenced lets the partition's *fence*, its record of the
// oldest definition of the table that it accepts, refuse a call that was made with an older one.
Async<Result<Written>> RunWrite(Catalog* catalog, TablePtr table, consistent::Call call, TimePoint patient_until) {
  const ShardEnv& env = catalog->calls()->shard()->env;
  for (Backoff backoff = PausesForALock();;) {
    Result<Written> written = (co_await catalog->RunFenced(table, &call)).and_then(Decode<Written>);
    if (!written || written->outcome != Written::Outcome::kLocked) co_return written;
    const TimePoint again = env.clock->Now() + backoff.NextJittered(env.random->rng());
    if (again >= patient_until) co_return written;
    co_await env.Sleep(again - env.clock->Now(), Phase::kLock);
  }
}

consistent::Call CallOfWrite(KeyName name, const WriteItem& write, TimePoint deadline) {
  consistent::Call call = Until(deadline, CallOn({std::move(name)}, write));
  call.returns_values = write.may_return();
  call.has_short_reply = !call.returns_values;
  return call;
}

Async<Result<Written>> WriteOne(Catalog* catalog, TablePtr table, WriteItem write, TimePoint deadline) {
  std::optional<KeyName> name = table->layout.NameOf(table->schema(), nullptr, write.item);
  if (!name) co_return Fail(WrongKey());
  consistent::Call call = CallOfWrite(*std::move(name), write, deadline);
  Item().swap(write.item);
  // A change that is sent just before its deadline would have an unknown outcome.
  Result<Written> written =
      co_await RunWrite(catalog, std::move(table), std::move(call), catalog->calls()->ShortlyBefore(deadline));
  if (written && written->pause_us) co_await catalog->calls()->PauseWriter(written->pause(), deadline);
  co_return written;
}

Async<Result<Got>> GetOne(Catalog* catalog, TablePtr table, Item key, GetItem get, bool consistent,
                          TimePoint deadline) {
  return ReadOne(catalog, std::move(table), std::move(key), std::move(get), consistent, deadline);
}

Async<std::vector<Result<Got>>> GetEachOf(Catalog* catalog, TablePtr table, std::vector<Item> keys, GetItem get,
                                          bool consistent, TimePoint deadline) {
  consistent::WideRead read = WideReadOf(get, consistent, deadline);
  for (const Item& key : keys) {
    std::optional<KeyName> name = table->layout.NameOf(table->schema(), nullptr, key);
    if (!name) co_return std::vector<Result<Got>>(keys.size(), Fail(WrongKey()));
    const PartitionId partition = PartitionIn(name->bucket, name->key);
    read.parts.push_back({partition, {*std::move(name)}});
  }
  co_return co_await ReadEach<Got>(catalog, std::move(table), std::move(read));
}

Async<Result<GotVersion>> GetOneVersion(Catalog* catalog, TablePtr table, Item key, GetVersion get,
                                        TimePoint deadline) {
  return ReadOne(catalog, std::move(table), std::move(key), std::move(get), /*consistent=*/true, deadline);
}

Async<Result<ItemPage>> ReadPage(Catalog* catalog, TablePtr table, PageRequest request, TimePoint deadline) {
  PageReader reader(catalog, std::move(table), std::move(request), deadline);
  co_return co_await reader.Read();
}

}  // namespace dynamo::table

#include "node/core/table/procedures.h"

#include <utility>

#include "node/core/table/expression/document.h"
#include "node/core/table/expression/evaluate.h"
#include "node/core/table/item/codec.h"
#include "node/core/table/item/number.h"
#include "node/core/table/tasks.h"

namespace dynamo::table {
namespace {

constexpr uint64_t kMicrosOfSecond = 1'000'000;

// DynamoDB ignores a time that is more than five years past. A time in milliseconds lies beyond the year 9999.
uint64_t ExpiryOf(const Schema& schema, std::string_view item, WallMicros now) {
  constexpr uint64_t kFiveYears = 1826 * 86'400, kYear10000 = 253'402'300'800;
  const std::optional<Value> value =
      schema.ttl_attribute.empty() ? std::nullopt : AttributeOf(item, schema.ttl_attribute);
  const uint64_t seconds = value && value->type == Type::kNumber ? RoundedUp(value->payload).value_or(0) : 0;
  return seconds < kYear10000 && seconds + kFiveYears >= now / kMicrosOfSecond ? seconds : 0;
}

Item Returned(const WriteItem& write, std::string_view before, std::string_view after) {
  using Returns = WriteItem::Returns;
  if (write.returns == Returns::kNone) return {};
  const std::string_view item = write.returns >= Returns::kAllNew ? after : before;
  if (write.returns == Returns::kAllOld || write.returns == Returns::kAllNew) return Item(item);
  std::vector<Path> targets = write.update.Targets(/*with_removed=*/write.returns == Returns::kUpdatedOld);
  std::ranges::sort(targets);
  return Project(item, targets);
}

// The attributes that any index names, so that a wide item is searched once and not for each index.
std::vector<Path> IndexedPaths(const Schema& schema) {
  if (schema.indexes.empty()) return {};
  Index all;
  all.projects_all = false;
  for (const Index& index : schema.indexes) {
    all.key.insert(all.key.end(), index.key.begin(), index.key.end());
    all.included.insert(all.included.end(), index.included.begin(), index.included.end());
  }
  return ProjectedPaths(schema, all);
}

// One run of a procedure.
class ProcedureRun {
 public:
  ProcedureRun(std::string_view arguments, consistent::View* view, Surroundings* surroundings)
      : in_(arguments), view_(view), surroundings_(surroundings), layout_(surroundings->layout) {}

  consistent::Reply Dispatch() {
    switch (static_cast<Verb>(in_.U8())) {
      case Verb::kWrite: return Run<WriteItem>(/*keys=*/2);
      case Verb::kGet: return Run<GetItem>(2);
      case Verb::kSelect: return Run<SelectItems>(1, /*needs_page=*/true);
      case Verb::kSweep: return Run<Sweep>(1, /*needs_page=*/true);
      case Verb::kLook: return Run<Look>(0);
      case Verb::kPurge: return Run<Purge>(0, /*needs_page=*/true);
      case Verb::kRaiseFence: return Run<RaiseFence>(1);
      case Verb::kDeliver: return Run<Deliver>(1);
      case Verb::kSwap: return Run<SwapDefinition>(2);
      case Verb::kSaveTask: return Run<SaveTask>(1);
    }
    return Fail(MalformedRecord());
  }

 private:
  template <class Call>
  consistent::Reply Run(size_t keys, bool needs_page = false) {
    if (view_->names().size() < keys || (needs_page && view_->page() == nullptr)) return Fail(MalformedRecord());
    if (Call::kVerb <= Verb::kSweep && !PassesFence())
      return Fail(Errc::kConflict, "the table's definition may have changed");
    Call call;
    ReadField(in_, &call);
    if (!in_.at_end()) return Fail(MalformedRecord());
    Result<typename Call::Reply> reply = Serve(std::move(call));
    if (!reply) return Fail(std::move(reply.error()));
    return Encode(*reply);
  }

  // Empty: the key is absent. Valid until the key is written.
  std::string_view ValueAt(size_t key) const {
    const Object& object = view_->Get(key);
    return object.siblings.empty() ? std::string_view() : object.siblings.front().content.value;
  }
  consistent::Version VersionAt(size_t key) const { return ValueAt(key).empty() ? 0 : view_->Get(key).timestamp; }
  void PutAt(size_t key, Bytes value) { view_->Put(view_->names()[key], std::move(value)); }
  Revision FenceRevision() const {
    return ValueAt(0).empty() ? 0 : Decode<RaiseFence>(ValueAt(0)).value_or(RaiseFence{UINT64_MAX}).revision;
  }

  // Rule 2.
  bool PassesFence() {
    const Revision revision = in_.Varint();
    ReadField(in_, &schema_);
    return revision >= FenceRevision();
  }

  // ---- Items

  Result<Written> Serve(WriteItem write) {
    using Kind = WriteItem::Kind;
    const Result<StoredItem> old = DecodeStoredItem(ValueAt(1));
    if (!old) return Fail(old.error());
    const Result<bool> allowed = IsAllowed(write, *old);
    if (!allowed) return Fail(allowed.error());
    if (!*allowed) return Written{Written::Outcome::kConditionFailed, Item(write.returns_on_failure ? old->item : "")};
    Result<Item> next = write.kind == Kind::kDelete || write.kind == Kind::kExpire ? Item() : write.item;
    const std::string_view updated = write.kind != Kind::kUpdate ? "" : old->item.empty() ? write.item : old->item;
    if (write.kind == Kind::kUpdate) next = Update(write.update, updated);
    if (!next) return Fail(std::move(next.error()));
    const std::vector<Path> indexed = IndexedPaths(schema_);
    const Item old_indexed = Project(old->item, indexed), new_indexed = Project(*next, indexed);
    // A backup may have items that are older than an index.
    if (Status valid = CheckIndexKeys(schema_, Project(updated, indexed), new_indexed);
        !valid && write.kind != Kind::kRestore)
      return Fail(std::move(valid.error()));

    StoredItem before = *old, after;
    before.item = old_indexed;
    after.item = new_indexed;
    after.size = ItemSize(*next);
    Written written{.attributes = Returned(write, old->item, *next),
                    .units = WriteUnits(std::max(old->size, after.size))};
    if (*next == old->item) return written;
    if (!ChangeIndexes(before, after, *next, &written)) return Written{Written::Outcome::kIndexesBehind};
    if (next->empty()) {
      view_->UseReserve();
      view_->Delete(1);
    } else {
      PutAt(1, EncodeStoredItem(*next, ExpiryOf(schema_, *next, view_->now())));
    }
    return written;
  }

  Result<bool> IsAllowed(const WriteItem& write, const StoredItem& old) {
    if (write.kind == WriteItem::Kind::kRestore) return view_->Get(1).never_written();
    if (write.kind != WriteItem::Kind::kExpire) return Holds(write.condition, old.item);
    // Rule 9.
    const uint64_t expiry = ExpiryOf(schema_, old.item, view_->now());
    if (expiry != 0 && expiry <= std::min(write.expired_by, view_->now()) / kMicrosOfSecond) return true;
    if (expiry != old.expiry_seconds) PutAt(1, EncodeStoredItem(old.item, expiry));
    return false;
  }

  // `before` and `after` have only the indexed attributes. False: nothing was written, because the feed is late.
  bool ChangeIndexes(const StoredItem& before, const StoredItem& after, std::string_view whole, Written* written) {
    std::vector<IndexChange> local, global;
    for (const Index& index : schema_.indexes) {
      // Rule 4.
      if (index.state == State::kDeleting || FenceRevision() < index.since) continue;
      uint32_t units = 0;
      for (IndexChange& change : IndexChanges(layout_, schema_, index, before, after)) {
        units += change.write_units;
        (index.global ? global : local).push_back(std::move(change));
      }
      if (units > 0) written->indexes.push_back({index.name, index.global, units});
    }
    if (!global.empty() && surroundings_->feed_is_late) return false;
    Apply(local, whole);
    Append(std::move(global), whole);
    return true;
  }

  void Apply(const std::vector<IndexChange>& changes, std::string_view item) {
    for (const IndexChange& change : changes) {
      KeyName name{change.bucket, change.key};
      if (change.deletes) {
        view_->PutTombstone(std::move(name));
      } else {
        view_->Put(std::move(name), EncodeStoredItem(ProjectOrAll(item, change.projection)));
      }
    }
  }

  void Append(std::vector<IndexChange> changes, std::string_view item) {
    if (changes.empty()) return;
    std::vector<Path> needed;
    bool needs_all = false;
    for (const IndexChange& change : changes) {
      needs_all |= !change.deletes && change.projection.empty();
      needed.insert(needed.end(), change.projection.begin(), change.projection.end());
    }
    std::ranges::sort(needed);
    const KeyName& fence = view_->names().front();
    view_->Put(layout_.FeedEntry(PartitionIn(fence.bucket, fence.key), view_->version(), surroundings_->appended++),
               Encode(FeedEntry{needs_all ? Item(item) : Project(item, needed), std::move(changes)}));
  }

  Result<Got> Serve(const GetItem& get) const {
    const Result<StoredItem> stored = DecodeStoredItem(ValueAt(1));
    if (!stored) return Fail(stored.error());
    if (stored->item.empty()) return Got();
    Item item = ProjectOrAll(stored->item, get.projection);
    if (item.size() > get.bytes_max) return Fail(Errc::kTooLarge, "the item is larger than the caller has room for");
    return Got{std::move(item), stored->size};
  }

  // ---- Pages

  Result<Selected> Serve(const SelectItems& select) const {
    const consistent::Page& page = *view_->page();
    Selected selected;
    selected.through = page.through;
    std::string_view last_item, last_key;
    for (const auto& [key, value] : page.values) {
      const Result<StoredItem> stored = DecodeStoredItem(value.content.value);
      if (!stored) return Fail(stored.error());
      if (selected.size + (select.may_exceed ? 0 : stored->size) >= select.size_max || selected.work > kWorkOfATurn) {
        selected.through = last_key;
        break;
      }
      ++selected.scanned;
      selected.size += stored->size;
      if (Status tested = SelectItem(select, stored->item, &selected); !tested) return Fail(std::move(tested.error()));
      last_item = stored->item;
      last_key = key;
    }
    if (!last_item.empty())
      selected.last_key = Project(last_item, KeyPaths(schema_, schema_.IndexWithId(select.index_id)));
    return selected;
  }

  // Rule 5.
  Result<Swept> Serve(const Sweep& sweep) {
    const Index* const index = schema_.IndexWithId(sweep.index_id);
    for (const auto& [key, value] : view_->page()->values) {
      const Result<StoredItem> stored = DecodeStoredItem(value.content.value);
      if (!stored) return Fail(stored.error());
      if (index != nullptr) {
        Append(IndexChanges(layout_, schema_, *index, {}, *stored), stored->item);
      } else if (const uint64_t expiry = ExpiryOf(schema_, stored->item, view_->now());
                 expiry != stored->expiry_seconds) {
        view_->Put({layout_.Bucket(schema_, nullptr), key}, EncodeStoredItem(stored->item, expiry));
      }
    }
    return SweptPage();
  }

  Result<Swept> Serve(const Purge& purge) {
    for (const auto& [key, value] : view_->page()->values) view_->PutTombstone({purge.bucket, key});
    return SweptPage();
  }

  Swept SweptPage() const {
    constexpr size_t kBytesOfAWrite = 256;
    Swept swept{0, view_->page()->through};
    for (const auto& [key, value] : view_->page()->values) swept.bytes += kBytesOfAWrite + value.content.value.size();
    return swept;
  }

  Result<Records> Serve(const Look& look) const {
    Records found;
    found.next_version = view_->version();
    for (size_t i = 0; i < view_->names().size(); ++i)
      found.records.push_back({view_->names()[i].key, Bytes(ValueAt(i)), VersionAt(i)});
    if (view_->page() == nullptr) return found;
    for (const auto& [key, value] : view_->page()->values)
      found.records.push_back(
          {key, look.with_values ? value.content.value : "", value.dot.counter, value.last_modified_us});
    found.through = view_->page()->through;
    return found;
  }

  // ---- Fences, feeds and the catalog. A full disk takes these writes, because a deletion needs them.

  Result<Done> Serve(const RaiseFence& raise) {
    view_->UseReserve();
    if (raise.revision > FenceRevision()) PutAt(0, Encode(raise));
    return Done();
  }

  // Rule 7.
  Result<Done> Serve(const Deliver& deliver) {
    view_->UseReserve();
    for (const FeedEntry& entry : deliver.entries) {
      if (entry.key <= ValueAt(0)) continue;
      Apply(entry.changes, entry.item);
      PutAt(0, entry.key);
    }
    return Done();
  }

  Result<std::optional<Definition>> Serve(SwapDefinition swap) {
    if (VersionAt(1) != swap.expected) return Fail(Errc::kConflict, "the table's definition has changed");
    Result<CatalogHead> head = ValueAt(0).empty() ? CatalogHead() : Decode<CatalogHead>(ValueAt(0));
    if (!head) return Fail(std::move(head.error()));
    if (swap.expected == 0 && swap.next) {
      if (++head->tables > CatalogHead::kTablesMax)
        return Fail(Errc::kTooLarge, "Subscriber limit exceeded: There is a limit of 2500 tables");
      view_->Put(layout_.NameOfId(swap.next->schema.id), swap.next->name);
    } else {
      const Result<Definition> before = Decode<Definition>(ValueAt(1));
      if (!before) return Fail(before.error());
      view_->UseReserve();
      uint64_t count = 0;
      for (const Task& task : TasksOfChange(layout_, view_->version(), *before, swap.next ? &*swap.next : nullptr))
        view_->Put(layout_.TaskOf(view_->version(), count++), Encode(task));
      surroundings_->added_tasks = count > 0;
      if (!swap.next) {
        --head->tables;
        view_->PutTombstone(layout_.NameOfId(before->schema.id));
      }
    }
    PutAt(0, Encode(*head));
    swap.next ? PutAt(1, Encode(*swap.next)) : view_->Delete(1);
    return std::move(swap.next);
  }

  Result<Done> Serve(const SaveTask& save) {
    view_->UseReserve();
    save.task && !ValueAt(0).empty() ? PutAt(0, Encode(*save.task)) : view_->Delete(0);
    return Done();
  }

  ByteReader in_;
  consistent::View* view_;
  Surroundings* surroundings_;
  Layout layout_;
  Schema schema_;
};

}  // namespace

consistent::Reply RunProcedure(std::string_view arguments, consistent::View* view, Surroundings* surroundings) {
  return ProcedureRun(arguments, view, surroundings).Dispatch();
}

Status SelectItem(const SelectItems& select, std::string_view item, Selected* selected) {
  const Result<bool> passes = Holds(select.filter, item, &selected->work);
  if (!passes) return Fail(passes.error());
  if (!*passes) return {};
  ++selected->count;
  if (select.only_counts) return {};
  const Item projected = select.projection.empty() ? Item() : Project(item, select.projection);
  AppendElement(Type::kList, {{}, AsMap(select.projection.empty() ? item : projected)}, &selected->items);
  return {};
}

}  // namespace dynamo::table

// Rules with a plain number, F or T are in docs/dev/tables.md, those with R in docs/dev/recovery.md, and those with G
// in docs/dev/global-tables.md.
#include "node/core/table/procedures.h"

#include <functional>
#include <utility>

#include "common/base/check.h"
#include "node/core/table/exchange.h"
#include "node/core/table/expression/document.h"
#include "node/core/table/expression/evaluate.h"
#include "node/core/table/item/codec.h"
#include "node/core/table/locked_keys.h"
#include "node/core/table/replication.h"
#include "node/core/table/seals.h"
#include "node/core/table/tasks.h"
#include "node/core/table/transaction_status.h"

namespace dynamo::table {
namespace {

Error TooLargeForOneCall() { return {Errc::kTooLarge, "the items are too large for one call"}; }

Error DeletionsWait() {
  return {Errc::kOverloaded, "overload: the full disks must first free what was deleted before"};
}

// One run of a procedure.
class ProcedureRun {
 public:
  ProcedureRun(std::string_view arguments, consistent::View* view, ProcedureContext* context)
      : in_(arguments), view_(view), context_(context), layout_(context->layout) {}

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
      case Verb::kSwap: return Run<SwapDefinition>(3);
      case Verb::kSaveTask: return Run<SaveTask>(1);
      case Verb::kGetVersion: return Run<GetVersion>(2);
      case Verb::kBegin: return Run<Begin>(1);
      case Verb::kDecide: return Run<Decide>(1);
      case Verb::kFinish: return Run<Finish>(2);
      case Verb::kForget: return Run<Forget>(0, /*needs_page=*/true);
      case Verb::kTrim: return Run<Trim>(1, /*needs_page=*/true);
      case Verb::kEndStream: return Run<EndStream>(1);
      case Verb::kAdvance: return Run<Advance>(1);
      case Verb::kUnpark: return Run<Unpark>(1, /*needs_page=*/true);
      case Verb::kWriteTogether: return Run<WriteTogether>(2);
      case Verb::kReadTogether: return Run<ReadTogether>(2);
      case Verb::kSeal: return Run<Seal>(1);
      case Verb::kSwapRecord: return Run<SwapRecord>(1);
      case Verb::kAdopt: return Run<Adopt>(1);
      case Verb::kReadBatch: return Run<ReadBatch>(1);
      case Verb::kArrive: return Run<Arrive>(1);
      case Verb::kAcknowledge: return Run<Acknowledge>(1);
      case Verb::kPurgeDeleteMarkers: return Run<PurgeDeleteMarkers>(1, /*needs_page=*/true);
    }
    return Fail(MalformedRecord());
  }

 private:
  template <class Call>
  consistent::Reply Run(size_t keys, bool needs_page = false) {
    if (view_->names().size() < keys || (needs_page && view_->page() == nullptr)) return Fail(MalformedRecord());
    const bool has_fence = IsFenced(Call::kVerb) || Call::kVerb == Verb::kRaiseFence || Call::kVerb == Verb::kFinish ||
                           (Call::kVerb >= Verb::kAdvance && Call::kVerb <= Verb::kSeal);
    if (has_fence && !ReadAt(0, &fence_)) return Fail(MalformedRecord());
    if (IsFenced(Call::kVerb) && !PassesFence())
      return Fail(Errc::kConflict, "the table's definition may have changed");
    if (Status open = schema_.replica ? OpenReplica(Call::kVerb) : Status(); !open)
      return Fail(std::move(open.error()));
    Call call;
    ReadField(in_, &call);
    if (!in_.at_end()) return Fail(MalformedRecord());
    Result<typename Call::Reply> reply = Serve(std::move(call));
    if (!reply) return Fail(std::move(reply.error()));
    if (replica_) replica_->Save();
    return Encode(*reply);
  }

  Status OpenReplica(Verb verb) {
    const bool is_of_client = verb != Verb::kSweep && verb < Verb::kAdopt;
    if (is_of_client && context_->replicas_are_lost) return CheckServes(ReplicaPhase::kStale);
    if (!NeedsReplica(verb)) return is_of_client ? CheckServes(schema_.replica->phase) : Status();
    if (Status read = replica_.emplace(view_, context_).Read(schema_.replica->id); !read) return read;
    const ReplicaPhase phase = replica_->IsStale(*schema_.replica) ? ReplicaPhase::kStale : schema_.replica->phase;
    return is_of_client ? CheckServes(phase) : Status();
  }

  template <class Call>
    requires(Call::kVerb >= Verb::kAdopt)
  Result<typename Call::Reply> Serve(Call call) {
    if (!replica_ || call.self != schema_.replica->id) return Fail(Errc::kNotFound, "the replica was deleted");
    return Exchange(view_, context_, schema_, fence_, &writer_, &*replica_).Serve(std::move(call));
  }

  // Without those of the replica.
  size_t keys() const { return replica_ ? replica_->key() : view_->names().size(); }
  std::string_view ValueAt(size_t key) const { return view_->ValueAt(key); }
  consistent::Version VersionAt(size_t key) const { return ValueAt(key).empty() ? 0 : view_->Get(key).timestamp; }
  void PutAt(size_t key, Bytes value) { view_->Put(view_->names()[key], std::move(value)); }
  // Leaves the record as it is if the key is absent. False: malformed.
  template <class T>
  bool ReadAt(size_t key, T* record) const {
    ByteReader in(ValueAt(key));
    if (!in.at_end()) ReadField(in, record);
    return in.at_end();
  }

  uint32_t partition() const { return writer_.partition(); }

  // Rule 2. The fence has the lowest revision of the table's definition that this partition accepts.
  bool PassesFence() {
    const Revision revision = in_.Varint();
    ReadField(in_, &schema_);
    view_->RaiseClock(schema_.created.value_or(0));  // Rule R4.
    return revision >= fenced();
  }

  Revision fenced() const { return writer_.fenced(); }

  // ---- Items

  Result<Written> Serve(WriteItem write) {
    if (write.kind == WriteItem::Kind::kExpire && context_->reserve_is_low) return Fail(DeletionsWait());
    if (IsLocked(write)) return Written{Written::Outcome::kLocked};
    const std::optional<PartOf> part_of = write.part_of;
    const std::optional<Stamp> restored =
        write.kind == WriteItem::Kind::kRestore ? std::optional(RestoredStampOf(write)) : std::nullopt;
    Result<PlannedWrite> planned = Plan(std::move(write), 1);
    if (!planned) return Fail(std::move(planned.error()));
    Written& written = planned->written;
    std::optional<ItemChange>& change = planned->change;
    if (written.outcome != Written::Outcome::kDone) return std::move(written);
    if (Status locked = part_of ? Prepare(part_of->transaction, change) : Status(); !locked)
      return Fail(std::move(locked.error()));
    if (part_of) written.prepared = fence_.locks.back().stamp;
    if (part_of && change && change->replicated) written.time = change->replicated->time;
    if (change && !part_of) {
      if (FitsIntoReserve(*change)) view_->CountAsDeletion();
      Store(*std::move(change), view_->NextStamp());
    }
    if (restored) KeepInItem(*restored);
    return std::move(written);
  }

  void Store(ItemChange change, Stamp stamp) {
    if (change.replicated) replica_->OnChange(change, OwnReplica::Origin::kHere);
    writer_.Store(std::move(change), stamp);
  }

  static Stamp RestoredStampOf(const WriteItem& write) { return write.replayed ? write.replayed->stamp : 0; }

  // Rule R12: also an item that was equal or absent remembers the stamp.
  void KeepInItem(Stamp stamp) {
    Content item;
    item.value = ValueAt(1);
    item.value.empty() ? view_->PutTombstone(1, stamp) : view_->Put(1, std::move(item), stamp);
  }

  // `key`: the item's place in the call.
  Result<PlannedWrite> Plan(WriteItem write, size_t key) {
    // A transaction would use up the write budget with its first writes, and then be refused at each attempt.
    const bool may_be_refused = key == 1 && !write.part_of;
    Result<PlannedWrite> planned = PlanChange(std::move(write), key);
    if (!planned || !planned->change || context_->consumers == nullptr) return planned;
    const WriteForConsumers for_consumers = ForConsumers(*planned->change);
    if (may_be_refused && context_->consumers->Refuses(for_consumers, context_->steady_now)) {
      return Fail(
          {Errc::kOverloaded,
           "overload: the table is written faster than its indexes, its stream, its replicas or the log can follow",
           Effect::kNone});
    }
    const Duration pause = context_->consumers->PauseFor(for_consumers, context_->steady_now);
    if (pause > Duration(0)) planned->written.pause_us = pause.count();
    return planned;
  }

  WriteForConsumers ForConsumers(const ItemChange& change) const {
    const uint64_t whole = change.key.size() + change.item.size();
    WriteForConsumers write{schema_.id, partition()};
    if (!change.relayed.empty()) {
      write.in_feed = Encode(change.relayed).size();
      write.relay_delay = context_->feed_delay;
    }
    if (fence_.Logs()) {
      write.in_feed += whole;
      write.in_log = write.in_feed;
    } else if (!change.relayed.empty()) {
      write.in_feed += NeededBy(change.relayed, change.item).size();
    }
    if (change.replicated) write.in_outbox = whole;
    return write;
  }

  Result<PlannedWrite> PlanChange(WriteItem write, size_t key) {
    using Kind = WriteItem::Kind;
    if (replica_ && context_->site_is_drained && write.kind != Kind::kCheck)
      return Fail({Errc::kUnavailable, "this site is drained: write to the table at another site", Effect::kNone});
    if (replica_ && context_->site_is_removed && write.kind != Kind::kCheck) {
      return Fail(
          {Errc::kUnavailable,
           "another site has removed this one, so writes to the table would not reach it: see dynamoctl site status",
           Effect::kNone});
    }
    const Result<StoredItem> old = DecodeStoredItem(ValueAt(key));
    if (!old) return Fail(old.error());
    const Result<bool> allowed = IsAllowed(write, *old);
    if (!allowed) return Fail(allowed.error());
    if (!*allowed) {
      return PlannedWrite{
          {Written::Outcome::kConditionFailed, Item(write.returns_on_failure ? old->item : ""), WriteUnits(old->size)}};
    }

    const std::string_view updated = write.kind != Kind::kUpdate ? "" : old->item.empty() ? write.item : old->item;
    Result<Item> next;
    // As on AWS, an update that only removes leaves an absent item absent, whatever its paths are.
    const bool stays_absent = old->item.empty() && write.update.OnlyRemoves();
    if (write.kind == Kind::kUpdate && !stays_absent) next = Update(write.update, updated);
    if (write.kind == Kind::kCheck) next = Item(old->item);
    if (write.kind == Kind::kPut || write.kind == Kind::kRestore) next = std::move(write.item);
    if (!next) return Fail(std::move(next.error()));
    if (write.replayed && write.replayed->deletes) next->clear();

    Item returned = Returned(write, old->item, *next);
    // A backup may have items that are older than an index.
    const bool checks_keys = write.kind != Kind::kRestore && write.kind != Kind::kCheck;
    const bool expires = write.kind == Kind::kExpire;
    Result<PlannedWrite> planned = writer_.Plan(view_->names()[key], *old, *std::move(next),
                                                checks_keys ? std::optional(updated) : std::nullopt, expires);
    if (!planned || !planned->change) return planned;
    planned->written.attributes = std::move(returned);
    // Rule G2.
    if (!planned->differs && (!replica_ || write.kind == Kind::kCheck)) planned->change.reset();
    if (!replica_ || !planned->change) return planned;
    Result<Replicated> stamped = replica_->StampOfWrite(*schema_.replica, key, expires);
    if (!stamped) return Fail(std::move(stamped.error()));
    planned->change->replicated = *stamped;
    return planned;
  }

  Result<bool> IsAllowed(const WriteItem& write, const StoredItem& old) {
    if (write.kind == WriteItem::Kind::kRestore) {
      const std::vector<Sibling>& there = view_->Get(1).siblings;
      return there.empty() || there.front().last_modified_us < RestoredStampOf(write);
    }
    if (write.kind != WriteItem::Kind::kExpire) return Holds(write.condition, old.item);
    // Rule 9.
    const WallMicros now = std::min(write.expired_by, view_->now());
    const uint64_t expiry = ExpiryOf(schema_, old.item);
    if (expiry != 0 && expiry <= now / kMicrosOfSecond && !IsTooLongAgo(expiry, now)) return true;
    if (expiry != old.expiry_seconds) PutExpiry(view_->names()[1], view_->Get(1).siblings.front(), old.item, expiry);
    return false;
  }

  // The item keeps its time, which in a global table is a part of its stamp.
  void PutExpiry(KeyName name, const Sibling& stored, std::string_view item, uint64_t expiry) {
    view_->Put(std::move(name), EncodeStoredItem(item, expiry), stored.last_modified_us);
  }

  Result<Got> Serve(const GetItem& get, size_t key = 1) const {
    const Result<StoredItem> stored = DecodeStoredItem(ValueAt(key));
    if (!stored) return Fail(stored.error());
    std::vector<Lock> locks = fence_.ExclusiveLocks(&Lock::item, LockedItem(view_->names()[key]));
    if (stored->item.empty()) return Got{{}, 0, std::move(locks)};
    Item projected = get.projection.empty() ? Item() : Project(stored->item, get.projection);
    if ((get.projection.empty() ? stored->item.size() : projected.size()) > get.bytes_max)
      return Fail(Errc::kTooLarge, "the item is larger than the caller has room for");
    return Got{get.projection.empty() ? Item(stored->item) : std::move(projected), stored->size, std::move(locks)};
  }

  // Rule 17. An item that has come and gone leaves a tombstone or, after that, a higher reap generation.
  Result<GotVersion> Serve(const GetVersion& get) const {
    Result<Got> got = Serve(GetItem{get.projection});
    if (!got) return Fail(std::move(got.error()));
    const size_t bytes = got->item ? got->item->size() : 0;
    if (bytes > get.bytes_max) got->item.reset();
    const Object& object = view_->Get(1);
    return GotVersion{*std::move(got), object.never_written() ? ~context_->reap_generation : object.timestamp, bytes};
  }

  // ---- Transactions. A full disk takes the first steps of those that only delete, and all later steps, so that no
  // lock stays.

  // Rule 13.
  bool IsHeld(uint64_t item, const WriteItem& write) const {
    return std::ranges::any_of(fence_.locks, [&](const Lock& lock) {
      return lock.item == item && !(lock.shared && write.kind == WriteItem::Kind::kCheck);
    });
  }

  bool IsLocked(const WriteItem& write) {
    const uint64_t item = LockedItem(view_->names()[1]),
                   attempt = write.part_of ? write.part_of->transaction.attempt : 0;
    const bool held = IsHeld(item, write);
    LockWaiters* const waiters = context_->waiters;
    if (waiters == nullptr) return held;
    if (write.part_of && waiters->HasOtherThan(item, attempt)) return true;
    if (!held) waiters->Remove(item, attempt);
    if (held && (!write.part_of || write.part_of->waits)) waiters->Add(item, attempt);
    return held;
  }

  Status Prepare(const TransactionId& transaction, const std::optional<ItemChange>& change) {
    // The oldest transaction goes on, so that one always gets all its locks.
    if (fence_.locks.size() >= Fence::kLocksMax && fence_.locks.front().transaction.attempt != transaction.attempt)
      return Fail(Errc::kOverloaded, "overload: too many transactions are in progress in the item's partition");
    // After the commit, nothing may refuse the change.
    if (change && BytesOf(*change) > consistent::kValueBytesMax)
      return Fail(Errc::kInvalidArgument, "The item, its index entries and its stream record take more than 8 MiB");
    Lock lock = LockOf(transaction, view_->names()[1]);
    lock.fence = fenced();
    lock.shared = !change;
    lock.stamp = UnlessZero(view_->NextStamp());
    if (replica_) lock.replica = schema_.replica->id;
    // Rule 13: only locks that change nothing are held together.
    DYNAMO_CHECK(lock.shared || std::ranges::count(fence_.locks, lock.item, &Lock::item) == 0);
    if (!change || FitsIntoReserve(*change)) view_->CountAsDeletion();
    fence_.locks.push_back(lock);
    PutAt(0, Encode(fence_));
    if (change) view_->Put(layout_.Prepared(partition(), transaction.attempt, lock.item), Encode(*change));
    context_->added_lock = true;
    return {};
  }

  Result<Finished> Serve(const Finish& finish) {
    view_->UseReserve();
    if (context_->waiters != nullptr) context_->waiters->Remove(finish.item, finish.attempt);
    const auto is_finished = [&finish](const Lock& lock) {
      return lock.item == finish.item && lock.transaction.attempt == finish.attempt;
    };
    const auto lock = std::ranges::find_if(fence_.locks, is_finished);
    if (lock == fence_.locks.end()) return Finished();
    if (finish.applies && lock->replica) {
      if (view_->names().back() != layout_.RecordOf(*lock->replica, partition())) return Finished{lock->replica};
      if (Status read = replica_.emplace(view_, context_).Read(*lock->replica); !read) return Fail(read.error());
    }
    const bool is_of_item = lock->keys.empty();
    if (finish.applies && !is_of_item && !lock->shared) {
      if (Status stored = StorePrepared(ValueAt(1), view_); !stored) return Fail(std::move(stored.error()));
    }
    std::erase_if(fence_.locks, is_finished);
    view_->WakeOthers();
    const Stamp stamp = finish.stamp.value_or(0);
    view_->RaiseClock(stamp);  // Rule R3.
    if (finish.applies && is_of_item && !ValueAt(1).empty()) {
      ItemChange change;
      if (!ReadAt(1, &change) || change.replicated.has_value() != replica_.has_value()) return Fail(MalformedRecord());
      if (change.replicated) change.replicated->time = std::max(change.replicated->time, finish.time.value_or(0));
      Store(std::move(change), stamp);
    }
    PutAt(0, Encode(fence_));
    view_->Delete(1);
    return Finished();
  }

  Result<TransactionStatus> Serve(Begin begin) { return BeginStatus(begin, view_); }
  Result<Decided> Serve(const Decide& decide) { return DecideStatus(decide, view_); }

  Result<Swept> Serve(const Forget& forget) {
    if (context_->reserve_is_low) return Fail(DeletionsWait());
    if (Status forgotten = ForgetStatuses(forget, layout_, view_); !forgotten)
      return Fail(std::move(forgotten.error()));
    return SweptPage();
  }

  // Rule 21.
  Result<WrittenTogether> Serve(WriteTogether together) {
    std::optional<TransactionStatus>& status = together.status;
    const size_t status_key = 1 + together.writes.size();
    if (keys() != status_key + (status ? 1 : 0)) return Fail(MalformedRecord());
    TransactionStatus earlier;
    if (status && !ReadAt(status_key, &earlier)) return Fail(MalformedRecord());
    if (status && Outlasts(earlier, *status, *view_, status_key)) return WrittenTogether{{}, earlier};
    if (BytesOfItems() > kTogetherBytesMax) return Fail(TooLargeForOneCall());

    WrittenTogether reply;
    std::vector<ItemChange> changes;
    size_t bytes = 0;
    for (size_t key = 1; key < status_key; ++key) {
      WriteItem& write = together.writes[key - 1];
      const bool is_held = IsHeld(LockedItem(view_->names()[key]), write);
      Result<PlannedWrite> planned = is_held ? PlannedWrite{{Written::Outcome::kLocked}} : Plan(std::move(write), key);
      if (!planned && planned.error().code != Errc::kInvalidArgument) return Fail(std::move(planned.error()));
      if (!planned) {
        reply.writes.push_back({{}, std::move(planned.error().message)});
        continue;
      }
      reply.writes.push_back({std::move(planned->written)});
      if (planned->change) bytes += changes.emplace_back(*std::move(planned->change)).item.size();
      if (bytes > kTogetherBytesMax) return Fail(TooLargeForOneCall());
    }
    const bool commits = std::ranges::all_of(reply.writes, [](const WrittenTogether::One& one) {
      return !one.invalid && one.written.outcome == Written::Outcome::kDone;
    });
    if (replica_) GiveOneTime(&changes);
    if (std::ranges::all_of(changes, FitsIntoReserve)) view_->CountAsDeletion();
    const Stamp stamp = view_->NextStamp();
    for (size_t i = 0; commits && i < changes.size(); ++i) Store(std::move(changes[i]), stamp);
    if (!status) return reply;
    status->committed = commits;
    if (!commits) status->attempt = 0;
    PutAt(status_key, Encode(*status));
    return reply;
  }

  // Rule G1.
  static void GiveOneTime(std::vector<ItemChange>* changes) {
    WallMicros time = 0;
    for (const ItemChange& change : *changes) time = std::max(time, change.replicated->time);
    for (ItemChange& change : *changes) change.replicated->time = time;
  }

  Result<std::vector<Got>> Serve(const ReadTogether& together) const {
    if (view_->names().size() != 1 + together.gets.size()) return Fail(MalformedRecord());
    if (BytesOfItems() > std::min(together.bytes_max, kTogetherBytesMax)) return Fail(TooLargeForOneCall());
    std::vector<Got> items;
    for (const GetItem& get : together.gets) {
      Result<Got> got = Serve(get, 1 + items.size());
      if (!got) return Fail(std::move(got.error()));
      items.push_back(*std::move(got));
    }
    return items;
  }

  size_t BytesOfItems() const {
    size_t bytes = 0;
    for (size_t key = 1; key < keys(); ++key) bytes += ValueAt(key).size();
    return bytes;
  }

  // ---- Streams

  Result<Swept> Serve(const Trim& trim) {
    view_->UseReserve();
    for (const auto& [key, value] : view_->page()->values) {
      const WallMicros written = value.last_modified_us;
      if (!AreApart(written, view_->now(), trim.age) || !AreApart(written, trim.now, trim.age)) return Swept();
      if (key > ValueAt(0)) PutAt(0, key);
    }
    return SweptPage();
  }

  Result<Done> Serve(const EndStream& end) {
    StreamEntry entry;
    if (!ReadAt(0, &entry)) return Fail(MalformedRecord());
    if (entry.table.empty()) return Done();
    view_->UseReserve();
    if (end.deletes) {
      view_->Delete(0);
      AddTask({.table = entry.table, .bucket = layout_.Shard(entry.stream.id, 0).bucket, .fenced = true});
    } else if (entry.closed_us == 0) {
      entry.closed_us = view_->now();
      PutAt(0, Encode(entry));
    }
    return Done();
  }

  // ---- Pages

  Result<Selected> Serve(const SelectItems& select) const {
    const consistent::Page& page = *view_->page();
    Selected selected;
    selected.through = page.through;
    selected.locks = fence_.ExclusiveLocks(&Lock::table, schema_.id);
    std::string_view last_item, last_key;
    for (const auto& [key, value] : page.values) {
      const Result<StoredItem> stored = DecodeStoredItem(value.content.value);
      if (!stored) return Fail(stored.error());
      if (selected.size + (select.may_exceed ? 0 : stored->size) >= select.size_max || selected.work > kTurnWork) {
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
    if (Status turn = TakeTurnToSweep(); !turn) return Fail(std::move(turn.error()));
    const Index* const index = schema_.IndexWithId(sweep.index_id);
    if (index == nullptr && context_->reserve_is_low) return Fail(DeletionsWait());
    // A new TTL replaces each item by one of the same size, and is a way to empty a full disk.
    if (index == nullptr) view_->CountAsDeletion();
    for (const auto& [key, value] : view_->page()->values) {
      const Result<StoredItem> stored = DecodeStoredItem(value.content.value);
      if (!stored) return Fail(stored.error());
      if (index != nullptr) {
        std::vector<IndexChange> changes = IndexChanges(layout_, schema_, *index, {}, *stored);
        if (Status room = writer_.CheckTargetsHaveSpace(changes, /*deletes=*/false); !room)
          return Fail(std::move(room.error()));
        writer_.Append(std::move(changes), stored->item);
      } else if (const uint64_t expiry = ExpiryOf(schema_, stored->item); expiry != stored->expiry_seconds) {
        PutExpiry({layout_.Bucket(schema_, nullptr), key}, value, stored->item, expiry);
      }
    }
    return SweptPage();
  }

  Result<Swept> Serve(const Purge& purge) {
    if (context_->reserve_is_low) return Fail(DeletionsWait());
    if (purge.drops) {
      view_->PutTombstone({purge.bucket, FirstKeyIn(purge.bucket, view_->partition())});
      return Swept();
    }
    if (Status turn = KindOf(purge.bucket) == BucketKind::kFeeds ? Status() : TakeTurnToSweep(); !turn)
      return Fail(std::move(turn.error()));
    for (const auto& [key, value] : view_->page()->values) view_->PutTombstone({purge.bucket, key});
    return SweptPage();
  }

  // Rule T2.
  Status TakeTurnToSweep() const {
    if (context_->sweeps_wait) return Fail(Errc::kOverloaded, "overload: the task gives way to clients");
    context_->swept_bytes = SweptPage().bytes;
    return {};
  }

  Swept SweptPage() const {
    constexpr size_t kWriteBytes = 256;
    Swept swept{0, view_->page()->through};
    for (const auto& [key, value] : view_->page()->values)
      swept.bytes += kWriteBytes + key.size() + value.content.value.size();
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
    if (!look.with_values && !found.records.empty()) context_->probed_prefix = PrefixOfKey(found.records.back().key);
    return found;
  }

  // ---- Fences, feeds and the catalog. A full disk takes these writes, because a deletion needs them.

  Result<Raised> Serve(const RaiseFence& raise) {
    view_->UseReserve();
    bool raised = raise.revision > fence_.revision;
    fence_.revision = std::max(fence_.revision, raise.revision);
    for (const TableRevision& table : raise.tables) raised |= fence_.Raise({table.table, table.revision, view_->now()});
    fence_.DropOldTables(view_->now());
    if (raised) PutAt(0, Encode(fence_));
    const auto is_older = [&raise](const Lock& lock) {
      return lock.fence < raise.revision || std::ranges::any_of(
                                                raise.tables,
                                                [&lock](const TableRevision& table) {
                                                  return table.table == lock.table && lock.fence < table.revision;
                                                });
    };
    std::erase_if(fence_.locks, std::not_fn(is_older));
    return Raised{std::move(fence_.locks)};
  }

  Result<Sealed> Serve(const Seal& seal) {
    view_->UseReserve();
    const Sealed sealed = ApplySeal(seal, layout_, partition(), context_->backlog_max, view_, &fence_);
    if (Bytes changed = Encode(fence_); changed != ValueAt(0)) {
      PutAt(0, std::move(changed));
    } else if (seal.passed) {
      context_->passed_by_reader = seal.passed->version;
    }
    return sealed;
  }

  // Rule F2.
  Result<Done> Serve(const Advance& advance) {
    view_->UseReserve();
    const Bytes passed = fence_.CursorOf(FeedCursor::kRelay);
    for (const auto& [target, deliver] : advance.parkings) {
      for (const FeedEntry& entry : deliver.entries) {
        if (entry.key > passed) Park(target, entry);
      }
    }
    fence_.MoveCursor(advance.cursor);
    fence_.DropOldTables(view_->now());
    PutAt(0, Encode(fence_));
    return Done();
  }

  void Park(uint32_t target, const FeedEntry& entry) {
    KeyName name = layout_.Queue(partition(), target);
    name.key += entry.key;
    view_->Put(std::move(name), Encode(entry));
    if (fence_.Parked(target) == nullptr) fence_.parked.push_back({target, entry.key, view_->now()});
    Bytes& first = std::ranges::find(fence_.parked, target, &ParkedTarget::target)->first;
    first = std::min(first, entry.key);
    // The call may come from the relay of a former leader.
    context_->added_to_feed = true;
  }

  // Rule F4.
  Result<Done> Serve(const Unpark& unpark) {
    view_->UseReserve();
    const KeyName queue = layout_.Queue(partition(), unpark.target);
    std::optional<ParkedTarget> left;
    for (const auto& [key, value] : view_->page()->values) {
      if (!key.starts_with(queue.key)) return Fail(MalformedRecord());
      if (std::ranges::binary_search(unpark.delivered, key)) {
        view_->PutTombstone({queue.bucket, key});
      } else if (!left) {
        left = {unpark.target, key.substr(queue.key.size()), value.last_modified_us};
      }
    }
    const auto parked = std::ranges::find(fence_.parked, unpark.target, &ParkedTarget::target);
    if (parked == fence_.parked.end()) return Done();
    if (left) {
      *parked = *std::move(left);
    } else if (!view_->page()->through) {
      fence_.parked.erase(parked);
    } else if (!view_->page()->values.empty()) {
      parked->parked_us = view_->page()->values.back().second.last_modified_us;
    }
    PutAt(0, Encode(fence_));
    return Done();
  }

  // Rule 7.
  Result<Done> Serve(const Deliver& deliver) {
    view_->UseReserve();
    for (const FeedEntry& entry : deliver.entries) {
      if (entry.key <= ValueAt(0)) continue;
      writer_.Apply(entry.changes, entry.item);
      PutAt(0, entry.key);
      CountRecord(entry);
    }
    return Done();
  }

  // A stream's record is the last change.
  void CountRecord(const FeedEntry& entry) const {
    if (context_->delivered == nullptr || entry.changes.empty()) return;
    const IndexChange& last = entry.changes.back();
    if (!last.record.empty()) ++(*context_->delivered)[{IdOf(last.bucket), PrefixOfKey(last.key)}];
  }

  Result<std::optional<Definition>> Serve(SwapDefinition swap) {
    if (VersionAt(1) != swap.expected) return Fail(Errc::kConflict, "the table's definition has changed");
    Result<CatalogHead> head = ValueAt(0).empty() ? CatalogHead() : Decode<CatalogHead>(ValueAt(0));
    if (!head) return Fail(std::move(head.error()));
    if (!ReadAt(2, &fence_)) return Fail(MalformedRecord());
    const Stamp stamp = view_->NextStamp();
    std::string name = swap.next ? swap.next->name : "";
    if (Status listed = swap.next ? NoteReplication(view_->version(), &*swap.next, &*head) : Status(); !listed)
      return Fail(std::move(listed.error()));
    if (swap.expected == 0 && swap.next) {
      if (++head->tables > CatalogHead::kTablesMax)
        return Fail(Errc::kTooLarge, "Subscriber limit exceeded: There is a limit of 2500 tables");
      view_->Put(layout_.NameOfId(swap.next->schema.id), swap.next->name);
      if (swap.next->restoring) view_->Put(layout_.RestoreOf(swap.next->schema.id), swap.next->name);
      swap.next->schema.created = UnlessZero(stamp);
    } else {
      const Result<Definition> before = Decode<Definition>(ValueAt(1));
      if (!before) return Fail(before.error());
      name = before->name;
      view_->UseReserve();
      for (const Task& task : TasksOfChange(layout_, view_->version(), *before, swap.next ? &*swap.next : nullptr))
        AddTask(task);
      if (swap.next && before->state == State::kCreating && swap.next->state != State::kCreating) {
        swap.next->restoring.reset();
        swap.next->schema.created = UnlessZero(stamp);
      }
      if (before->restoring && !(swap.next && swap.next->restoring))
        view_->PutTombstone(layout_.RestoreOf(before->schema.id));
      if (!swap.next) {
        --head->tables;
        view_->PutTombstone(layout_.NameOfId(before->schema.id));
      }
    }
    if (swap.next && swap.next->schema.stream) {
      StreamEntry entry{swap.next->name, swap.next->schema.key, *swap.next->schema.stream};
      entry.stream.state = std::max(entry.stream.state, swap.next->state);
      view_->Put(layout_.StreamEntryOf(entry.table + '/' + entry.stream.label), Encode(entry));
    }
    head->changes.push_back({VersionAt(0), name});
    if (head->changes.size() > CatalogHead::kChangesMax) head->changes.erase(head->changes.begin());
    PutAt(0, Encode(*head));
    swap.next ? PutAt(1, Encode(*swap.next)) : view_->Delete(1);
    if (fence_.Logs()) writer_.Log(view_->names()[1], ValueAt(1), stamp);
    return std::move(swap.next);
  }

  Result<consistent::Version> Serve(SwapRecord swap) {
    if (VersionAt(0) != swap.expected) return Fail(Errc::kConflict, "a record of the catalog has changed");
    view_->UseReserve();
    swap.value.empty() ? view_->Delete(0) : PutAt(0, std::move(swap.value));
    return view_->version();
  }

  void AddTask(const Task& task) {
    view_->Put(layout_.TaskOf(view_->version(), writer_.NextCount()), Encode(task));
    context_->added_tasks = true;
  }

  Result<Done> Serve(const SaveTask& save) {
    view_->UseReserve();
    save.task && !ValueAt(0).empty() ? PutAt(0, Encode(*save.task)) : view_->Delete(0);
    return Done();
  }

  ByteReader in_;
  consistent::View* view_;
  ProcedureContext* context_;
  Layout layout_;
  Schema schema_;
  Fence fence_;
  ItemWriter writer_{view_, context_, schema_, fence_};
  std::optional<OwnReplica> replica_;  // In the calls that change a global table.
};

}  // namespace

consistent::Reply RunProcedure(std::string_view arguments, consistent::View* view, ProcedureContext* context) {
  return ProcedureRun(arguments, view, context).Dispatch();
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

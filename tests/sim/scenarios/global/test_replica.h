// One partition of one replica, without a cluster. A test makes each call of its leader, and carries each batch.
#pragma once

#include <gtest/gtest.h>

#include "node/core/table/exchange_calls.h"
#include "node/core/table/procedures.h"
#include "tests/lib/table_items.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::table {

using sim::Must;

class TestReplica {
 public:
  static constexpr WallMicros kSecond = 1'000'000;

  // `id`: 0 for a table that is not global.
  TestReplica(ReplicaId id, std::vector<ReplicaId> sources) {
    schema.id = 1;
    schema.indexes.front().id = 2;
    if (id != 0)
      schema.replica = {id, sources.empty() ? ReplicaPhase::kActive : ReplicaPhase::kJoining, 0, 0, {}, sources};
  }

  ReplicaId id() const { return schema.replica->id; }
  // Has the partition go by the list of replicas.
  std::optional<ReplicaRecord> Adopt(const std::vector<ReplicaId>& all) {
    ReplicaTerms& terms = *schema.replica;
    terms.others = all;
    std::erase(terms.others, id());
    terms.list = HashOf(Encode(all)).low;
    ++terms.revision;
    return Run(table::Adopt{id()}).value();
  }
  ReplicaRecord record() { return Run(table::Adopt{id()}).value().value(); }
  void Activate() { schema.replica->phase = ReplicaPhase::kActive; }

  static Item ItemOf(const std::string& key, const std::string& value = "", uint64_t ttl = 0) {
    return ItemWith(
        {{"pk", Text("p")}, {"sk", Text(key)}, {"value", Text(value)}, {"ttl", Number(std::to_string(ttl))}});
  }
  KeyName NameOf(const std::string& key) const { return layout.NameOf(schema, nullptr, ItemOf(key)).value(); }
  uint32_t partition() const { return PartitionIn(NameOf("k").bucket, NameOf("k").key); }
  Result<Written> Write(const WriteItem& write) { return Run(write, {NameOf(TextIn(write.item, "sk"))}); }
  void Put(const std::string& key, const std::string& value) {
    Must(Write({WriteItem::Kind::kPut, ItemOf(key, value)}));
  }
  void Delete(const std::string& key) { Must(Write({WriteItem::Kind::kDelete, ItemOf(key)})); }
  // "absent" for an absent item.
  std::string Get(const std::string& key) {
    const Object& object = objects[NameOf(key)];
    if (object.never_written() || object.deleted()) return "absent";
    return TextIn(Must(DecodeStoredItem(object.siblings.front().content.value)).item, "value");
  }
  void Purge() {
    now += kSecond / 1000;  // A stamp may be a few microseconds ahead.
    Must(Run(PurgeDeleteMarkers{id(), UINT64_MAX}, {},
             Range{layout.Bucket(BucketKind::kDeleteMarkers, id())}.Within(partition())));
  }

  // With the whole outbox unless `with_outbox` is false, and with the next page of the backfill.
  Result<Batch> Read(ReplicaId receiver, const std::optional<ReplicationProgress>& known, bool with_outbox = true) {
    ReadBatch read{id(), receiver, SIZE_MAX, hashes_pages, known};
    std::vector<KeyName> keys;
    for (uint64_t position = known ? known->through : UINT64_MAX; with_outbox && position < record().end;) {
      const auto& [name, object] = *objects.upper_bound(layout.OutboxEntry(id(), partition(), position));
      keys.push_back({NameOf("k").bucket, Must(Decode<OutboxEntry>(object.siblings.front().content.value)).key});
      read.ends.push_back(position = PositionInShard(name.key).version);
    }
    std::optional<Range> page;
    if (known && !known->backfill.empty()) page = RangeOfBackfill(layout, schema, partition(), *known);
    return Run(read, std::move(keys), page).map(&BatchRead::batch);
  }
  Result<Arrived> Receive(ReplicaId sender, const Batch& batch) {
    std::vector<KeyName> keys;
    for (const BatchEntry& entry : batch.entries) keys.push_back({NameOf("k").bucket, entry.key});
    std::optional<Range> page;
    if (batch.page) page = RangeOfBackfill(layout, schema, partition(), *batch.continues);
    return Run(Arrive{id(), sender, batch}, std::move(keys), page);
  }
  std::optional<ReplicationProgress> CursorOf(const TestReplica& receiver) {
    return record().Find(receiver.id())->cursor;
  }
  // Sends one batch, and stores the answer.
  void SendOne(TestReplica* receiver, bool with_outbox = true) {
    const Result<Batch> batch = Read(receiver->id(), CursorOf(*receiver), with_outbox);
    if (!batch) return;
    const Arrived arrived = Must(receiver->Receive(id(), *batch));
    hashes_pages = arrived.outcome != Arrived::Outcome::kOtherPage;
    Must(Run(Acknowledge{id(), receiver->id(), arrived.progress, leader_epoch}));
  }
  // Enough for a backfill.
  void SendAll(TestReplica* receiver) {
    for (int batches = 0; batches < 8; ++batches) SendOne(receiver);
  }

  // `keys`: without the fence and those of the replica, which a fenced call gets.
  template <class Call>
  Result<typename Call::Reply> Run(const Call& call, std::vector<KeyName> keys = {}, std::optional<Range> range = {}) {
    if (schema.replica && NeedsReplica(Call::kVerb)) {
      const size_t items = keys.size();
      keys.push_back(layout.RecordOf(id(), partition()));
      for (size_t i = 0; i < items; ++i) keys.push_back(layout.DeleteMarker(id(), keys[i].key));
    }
    keys.insert(keys.begin(), layout.Fence(partition()));
    for (const KeyName& name : keys) objects[name];
    consistent::Page page;
    for (const auto& [name, object] : objects) {
      if (range && name.bucket == range->bucket && range->Contains(name.key) && !object.never_written() &&
          !object.deleted())
        page.values.emplace_back(name.key, object.siblings.front());
    }
    consistent::View view(&keys, &objects, ++version, now, range ? &page : nullptr);
    ProcedureContext context{.layout = layout, .leader_epoch = leader_epoch, .outbox_bytes_max = outbox_bytes_max};
    const Bytes arguments =
        IsFenced(Call::kVerb) ? Encode(Call::kVerb, UINT64_MAX, schema, call) : Encode(Call::kVerb, call);
    const consistent::Reply reply = RunProcedure(arguments, &view, &context);
    for (auto& [name, object] : view.TakeWrites()) {
      if (reply && Call::kVerb != Verb::kReadBatch) objects[name] = std::move(object);
    }
    return reply.and_then(Decode<typename Call::Reply>);
  }

  Layout layout{8};
  Schema schema = Orders().schema;
  consistent::Objects objects;
  consistent::Version version = 0;
  WallMicros now = 1'800'000'000 * kSecond;
  uint64_t leader_epoch = 1, outbox_bytes_max = UINT64_MAX;
  bool hashes_pages = true;
};

// Each has all that the others have.
inline void ExchangeAll(const std::vector<TestReplica*>& replicas) {
  for (int round = 0; round < 3; ++round) {
    for (TestReplica* const sender : replicas) {
      for (TestReplica* const receiver : replicas) {
        if (sender != receiver) sender->SendAll(receiver);
      }
    }
  }
}

// The first replica is the source of the others.
inline void Join(const std::vector<TestReplica*>& replicas) {
  std::vector<ReplicaId> all;
  for (const TestReplica* const replica : replicas) all.push_back(replica->id());
  for (TestReplica* const replica : replicas) replica->Adopt(all);
  ExchangeAll(replicas);
  for (TestReplica* const replica : replicas) replica->Activate();
}

}  // namespace dynamo::table

// Finds random fields and pages of large hashes and sets, whose records are sorted by name and have no numbers.
//
// For random fields, memory divides the records of a key into *spans*, and knows how many each has at most. A draw
// chooses one of all these places and reads up to it. If the span has fewer records, it notes that and chooses again.
// So all fields have the same chance, and deleted records are passed only within one span. A key begins as one span,
// which the draws divide as they read it: together they read the key once. Many fields are drawn in one pass over the
// records instead.
//
// For pages, memory has the names for the cursors that it has given, and apart from them for those that were used last,
// since a read may be repeated. Any other cursor is searched for, page by page. Clients may add fields ahead of a
// cursor faster than it moves. So once a scan has returned as many fields as the key had, its pages keep doubling.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "node/core/redis/some_fields.h"
#include "node/env/async/key_locks.h"
#include "node/service/base/memory_quota.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

// Of one shard. For Read and OnWrite the caller holds the key's lock. Errors are those of Storage, and kTooLarge: the
// draws have taken the time of a request.
class FieldPlaces {
 public:
  // So many random fields are drawn one by one, whatever the size of the key.
  static constexpr uint64_t kDrawsOfAnyKey = 16;

  explicit FieldPlaces(ShardContext* shard)
      : shard_(shard), searches_(shard->env.scope, shard->config->key_waiters_max) {}

  // Adds the random fields and the page to `some`. `count`: of all fields. False: it is better to read all of them.
  // `needed` and `some` outlive the call.
  Async<Result<bool>> Read(KeyPtr key, uint64_t count, const redis::FieldsNeeded* needed, redis::SomeFields* some);

  // Precedes Read and needs no lock, so that writers do not wait while a cursor is searched for. A cursor that no field
  // has becomes 0. The searches of a key take turns, and only then a share of `room`. `page` and `room` outlive the
  // call. kTimeout, kOverloaded: no turn.
  Async<Status> PreparePage(KeyPtr key, redis::FieldsNeeded::Page* page, MemoryQuota* room, TimePoint deadline);

  // Whether random fields of a key with `count` fields are drawn. If not, all fields are read.
  static bool DrawsFew(const redis::FieldsNeeded& needed, uint64_t count);

  // Precedes each write of the key's records.
  void OnWrite(const PlacedKey& key, const WriteOps& ops);

 private:
  struct Span {
    Bytes from;  // It ends where the next one begins.
    uint64_t places = 0;
  };
  struct Spans {
    std::vector<Span> all;
    uint64_t places = 0;
    size_t bytes = 0;

    void SetPlaces(size_t at, uint64_t now) { places += now - std::exchange(all[at].places, now); }
    // Begins another span at `from`, after the first `count` records of this one.
    void Divide(size_t at, uint64_t count, Bytes from);
  };
  // Of a scan. The numbers are 0 at its beginning, and once its cursor was forgotten.
  struct Place {
    Bytes name = {};              // To go on with.
    uint64_t count_at_start = 0;  // Of the key's fields.
    uint64_t returned = 0;
  };
  struct Cursor {
    Place place;
    size_t users = 0;  // Scans that have got it, and have not come back with it.
  };
  struct Cursors {
    std::map<std::pair<Hash128, uint64_t>, Cursor> all;
    size_t bytes = 0;

    // Forgets all others if there is no room.
    void Keep(const Hash128& position, const Place& place);
  };

  Spans TakeSpans(const Hash128& position, uint64_t count);
  void KeepSpans(const Hash128& position, Spans spans);
  // nullopt: the place has no record.
  Async<Result<std::optional<KeyValue>>> DrawOne(KeyPtr key, Spans* spans);
  Async<Result<bool>> Draw(KeyPtr key, Spans* spans, const redis::FieldsNeeded* needed, redis::SomeFields* some);
  Async<Result<bool>> DrawInOnePass(KeyPtr key, uint64_t count, const redis::FieldsNeeded* needed,
                                    redis::SomeFields* some);
  // Before the timeout, which would not tell the client that nothing has changed.
  TimePoint EndOfDraws() const { return shard_->Now() + shard_->config->request_timeout * 4 / 5; }

  Async<Result<Place>> FindCursor(KeyPtr key, uint64_t cursor);
  Async<Status> ReadPage(KeyPtr key, uint64_t count, redis::FieldsNeeded::Page wanted, redis::SomeFields* some);

  ShardContext* shard_;
  KeyLocks searches_;
  std::map<Hash128, Spans> spans_;
  size_t span_bytes_ = 0;
  Cursors given_, used_;
};

}  // namespace dynamo

// Notes of when the Redis keys and the items of tables expire, in the order of time. Each replica of a key has them.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "common/base/time.h"
#include "node/env/storage.h"
#include "node/service/base/placed_key.h"

namespace dynamo {

// Where notes are kept. The key of each is the prefix, then the note: when it is due, and the object's storage key.
struct NotesPlace {
  ColumnFamily family = ColumnFamily::kNames;
  Bytes prefix;
};
// With the names of this key index (key_index_and_stubs.h), and collected anew with them. No bucket type has the empty
// name.
NotesPlace NotesOfIndex(const Bytes& index_prefix);
// Where releases before 0.2.0 keep them.
NotesPlace NotesOfEarlierReleases();

// The note to store with the encoded object; nullopt: it never expires. The note may be later than
// the expiry by an eighth of the time until then, so that a key whose expiry is renewed all the time has few notes.
std::optional<WriteOp> ExpiryNote(const Bytes& index_prefix, const PlacedKey& key, std::string_view object,
                                  WallMicros now);

// Whether the encoded object needs no note at this time: it never expires, or has a later note.
bool IsNeedlessFor(std::string_view note, const PlacedKey& key, std::string_view object, WallMicros now);

// When a note is due.
WallMicros TimeOfExpiryNote(std::string_view note);
// The storage key of the object that it is for.
std::string_view KeyOfExpiryNote(std::string_view note);
// Whether NotesScan::Claim has made the note.
bool IsClaimed(std::string_view note);

// Reads notes page by page, and passes over those that are damaged.
class NotesScan {
 public:
  // `storage` outlives it. `due_at`: only the notes that are due at this time; nullopt: all. `due_before`: without
  // those that were due at this time.
  NotesScan(Storage* storage, NotesPlace place, std::optional<WallMicros> due_at, WallMicros due_before = 0);

  // The next notes, without the prefix; none only at the end. Never kCorrupt.
  Async<Result<std::vector<Bytes>>> Next();
  // The key from which the next page is read.
  Bytes next_begin() const { return place_.prefix + begin_; }
  // The operation that deletes one of them.
  WriteOp Deletion(std::string_view note) const;
  // The operation that stores one of them a second later, where no write of its object stores a note.
  WriteOp Claim(std::string_view note) const;

 private:
  Async<Status> SkipDamage();
  Async<Result<bool>> IsReadableFrom(uint64_t mark);

  Storage* storage_;
  NotesPlace place_;
  Bytes begin_;  // Without the prefix.
  Bytes end_;    // With it.
  uint64_t end_mark_;
  bool at_end_ = false;
};

// A key has expired. Or a Redis key has siblings, which may hide a value or have several expiries; their note is due at
// once.
struct DueWork {
  bool has_siblings = false;
  WallMicros latest = 0;  // See KeyState.
};
// nullopt: there is none for the encoded object.
std::optional<DueWork> WorkDueFor(const PlacedKey& key, std::string_view object, WallMicros now);
// Whether the encoded object is a Redis key whose only value has expired.
bool HasExpired(const PlacedKey& key, std::string_view object, WallMicros now);

}  // namespace dynamo

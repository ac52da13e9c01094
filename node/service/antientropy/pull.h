// Brings this node up to date with another owner of a partition by that owner's journal, and by a walk where the
// journal does not reach back. docs/dev/anti-entropy.md has the rules.
#pragma once

#include <map>
#include <optional>
#include <string_view>

#include "node/service/antientropy/key_repair.h"

namespace dynamo {

// Several pulls of one cursor take turns, page by page and slice by slice.
class Pull {
 public:
  // Both outlive it, and it outlives its calls. `turns`: of all pulls of the shard.
  Pull(Comparison* comparison, KeyLocks* turns)
      : comparison_(comparison), shard_(comparison->shard), partition_(comparison->range.partition), turns_(turns) {}

  // Moves the cursor to the head of the peer's journal. If the pull is awaited, that head covers all that the peer
  // stores at the call (rule J8). kNotFound: the peer has no journal now. Other errors as for a walk.
  Async<Status> ReadJournal();
  // Walks once through what the cursor owes. What fails is owed again.
  Async<Status> WalkOwed();

 private:
  // The last digest of each name. The names point into a page.
  using LastDigests = std::map<std::string_view, uint64_t>;

  Async<Result<KeyLocks::Guard>> AwaitTurn();
  // Also sets the types that the comparison excludes. nullopt: there is no cursor.
  std::optional<JournalCursor> CurrentCursor();
  // kUnavailable: this node has lost objects since its journal had this origin (rule J6).
  Status StoreCursor(JournalCursor cursor, uint64_t origin);
  // Fetches what the chunks name and this node lacks, and returns the position after them. The page outlives the call.
  Async<Result<JournalPosition>> Take(const peer::JournalPage* page, JournalPosition from);
  // Removes the entries that this node's own chunks have between the two times.
  Async<> PassOverOwn(uint64_t began, uint64_t ended, LastDigests* entries);
  Async<Status> FetchDiffering(const LastDigests* entries);

  Comparison* comparison_;
  LocalShard* shard_;
  PartitionId partition_;
  KeyLocks* turns_;
};

// Whether this node has a cursor for the peer, and that cursor needs a walk.
bool Owes(LocalShard* shard, PartitionId partition, NodeId peer);

void ToProto(PartitionId partition, const JournalPosition& position, peer::JournalPlace* out);
inline JournalPosition PositionIn(const peer::JournalPlace& place) { return {place.time(), place.checksum()}; }

// The peer's side.
Async<Result<peer::JournalPage>> AnswerPull(LocalShard* shard, Throttle* throttle, peer::JournalGet get);

}  // namespace dynamo

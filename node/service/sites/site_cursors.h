// One shard's cursors for the other sites, with which a comparison offers only the keys of the journal since the last
// one (rules 18 to 20 of docs/dev/sites.md).
#pragma once

#include "node/service/sites/calls.h"

namespace dynamo {

class SiteCursors {
 public:
  // What a comparison knows before it reads an object.
  struct Start {
    SiteCursor reached;                          // By the comparison, if it succeeds. Time 0: there is no journal.
    std::optional<SiteCursor> from;              // nullopt: the comparison is of all objects.
    std::map<NodeId, JournalPosition> gathered;  // This node has all that these owners had there.
    TimePoint began;
  };

  // `shard` outlives it.
  explicit SiteCursors(LocalShard* shard);

  // The era changes whenever this node notices that the site may have lost data.
  void SetEra(const std::string& site, uint64_t era);
  void OnTypesChanged();

  // `awaited`: false for a precaution, which compares all objects as often as anti-entropy reads them.
  Async<Start> Begin(std::string site, SharedRange range, bool awaited);
  void OnCompared(const std::string& site, const SharedRange& range, Start start);

  // The owner that compares gives the other owners their cursors when they ask for a comparison. `sent`: that question.
  void Give(const std::string& site, const SharedRange& range, NodeId to, peer::GapCompared* answer) const;
  void Take(const std::string& site, const SharedRange& range, const peer::GapCompared& answer, TimePoint sent);

 private:
  struct Era {
    uint64_t number = 0;
    TimePoint known_since;
  };
  struct Compared {
    uint64_t lineage = 0;
    TimePoint lineage_began = kSinceEver;
    std::map<NodeId, JournalPosition> gathered;
  };

  // 0: no cursor counts now.
  uint64_t PremisesOf(const std::string& site, const std::string& type) const;
  std::optional<SiteCursor> Of(const std::string& site, const SharedRange& range) const;
  void Store(const std::string& site, const SharedRange& range, const SiteCursor& cursor);
  uint64_t PassedByAll(PartitionId partition) const;

  LocalShard* shard_;
  std::map<std::string, Era> eras_;
  std::map<std::pair<std::string, SharedRange>, Compared> compared_;
};

}  // namespace dynamo

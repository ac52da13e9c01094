// A step: the changes of one group that Paxos decides together. A group is one partition of one consistent bucket type.
// The rules that comments cite by number are in docs/dev/consistent.md.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "node/core/version/object.h"

namespace dynamo::consistent {

// Identifies one change. Versions rise within a group, also across terms (rule 8).
using Version = uint64_t;

// The version alone makes a dot unique.
inline constexpr ActorId kActorOfChanges{1};

// A key without its bucket type.
struct KeyName {
  Bytes bucket, key;
  friend auto operator<=>(const KeyName&, const KeyName&) = default;
};

// Of a hybrid logical clock, in microseconds since 1970. 0: none. No rule of Paxos depends on a stamp.
using Stamp = uint64_t;

// What procedures count, and each step decides, without an object to store (docs/dev/recovery.md).
struct PartitionCounters {
  Stamp clock = 0;            // No change has a higher stamp. 0: the clock has not started.
  uint64_t logged_bytes = 0;  // Of all changes that were kept for readers. Only differences have a meaning.
  friend bool operator==(const PartitionCounters&, const PartitionCounters&) = default;
};

struct StepHead {
  uint64_t number = 0;
  Version settled = 0;   // The last version before the previous step. The stores of a majority have all up to it.
  Version previous = 0;  // The last version of the previous step.
  Version last = 0;      // The last version of this step.
  PartitionCounters counters = {};  // After this step.
  friend bool operator==(const StepHead&, const StepHead&) = default;
};

// Whole objects with their names, as AppendObject writes them. Each name occurs once.
using ObjectList = std::shared_ptr<const Bytes>;

struct Step {
  StepHead head;
  ObjectList writes;
  ObjectList previous;  // The writes of the step before. nullptr: left out, because the receiver has them (rule 4).
};

// The object that a change stores: a register whose timestamp is the version, so that the latest change wins a merge.
Object ObjectOfChange(Version version, Sibling value);

// An empty string is the empty list.
void AppendObject(const KeyName& name, std::string_view object, Bytes* list);

struct ListedObject {
  KeyName name;
  ObjectHeader header;
  std::string_view object;  // Points into the list.
};
// kCorrupt: the list or one of its objects is malformed.
Result<std::vector<ListedObject>> ReadObjects(std::string_view list);

size_t BytesOf(const Step& step);
// Whether the step stores more than tombstones. True if the step is malformed.
bool StoresValues(const Step& step);

}  // namespace dynamo::consistent

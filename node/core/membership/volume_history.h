// Tells whether a volume has gone back behind a state that it once had on stable storage. See docs/dev/protocols.md.
//
// A running node gives *marks* of its volume to the other members. After a start it gets them back, and compares them
// with the history on the volume that it has found.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"

namespace dynamo {

struct VolumeMark {
  uint64_t boot = 0;      // 0: no mark.
  uint64_t run = 0;       // Drawn at each start, because a volume that has gone back uses boot numbers again.
  uint64_t sequence = 0;  // Of the storage. All writes up to it were synced.

  bool IsAfter(const VolumeMark& other) const {
    return boot != other.boot ? boot > other.boot : sequence > other.sequence;
  }
  friend bool operator==(const VolumeMark&, const VolumeMark&) = default;
};

Bytes EncodeVolumeMark(const VolumeMark& mark);
// No mark if `encoded` is empty or malformed.
VolumeMark DecodeVolumeMark(std::string_view encoded);

// The latest starts on one volume, each with the sequence at which the next start has found the storage.
class VolumeHistory {
 public:
  static constexpr size_t kRunsRemembered = 100;

  // `found`: the sequence of the storage when it was opened. It ends the previous run.
  void BeginRun(uint64_t boot, uint64_t run, uint64_t found);

  // These two need a run.
  VolumeMark MarkAt(uint64_t sequence) const;
  // The mark proves that the volume lacks synced writes. A mark from before the remembered runs proves nothing.
  bool Lacks(const VolumeMark& mark) const;

  Bytes Encode() const;
  // nullopt: malformed.
  static std::optional<VolumeHistory> Decode(std::string_view encoded);

 private:
  std::vector<VolumeMark> runs_;  // Oldest first. The last one has not ended.
};

}  // namespace dynamo

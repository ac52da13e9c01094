// The files of the log of tables, and all decisions that follow from them: the base and the changes of a cut, and
// what retention keeps. docs/dev/recovery.md has the rules. URL/log is a backup folder, which has the bases
// and
//
//   changes/F/ROUND-X-Y-1  BackupRecords with changes, one block after another; X and Y are random
//   rounds/F/ROUND-X       a LogRound; F is the same for kRoundsPerFolder rounds, because a listing has no pages
//   pins/ID                a LogPin
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"
#include "node/protocol/log_spans.h"

namespace dynamo {

inline constexpr uint64_t kRoundsPerFolder = 360;

// The backup folder of the log in `url`.
std::string LogUrlOf(std::string_view url);
// `kind`: "rounds" or "changes".
std::string LogFolderOf(std::string_view kind, uint64_t folder);
std::string RoundFileOf(std::string_view kind, uint64_t round, uint64_t random);
std::string NewBaseId(uint64_t first_round, uint64_t random);
// Of a round's file, or of the manifest of a base. nullopt: the name is of something else.
std::optional<uint64_t> RoundInName(std::string_view name);

std::string NewPinId(WallMicros now, uint64_t random);
bool IsPinId(std::string_view id);
inline std::string PinFileOf(const std::string& id) { return "pins/" + id; }

// As RFC 3339, in UTC, with milliseconds.
std::string FormatLogTime(WallMicros time);

// ---- The state

// `closed`: the lowest closed stamp of all partitions after the round. `pause_max`: as in log_spans.h.
void AddRound(const peer::LogRound& round, uint64_t closed, Duration pause_max, peer::LogState* state);
// The reader's rounds end. The next reader continues no present base.
void EndReader(peer::LogState* state);

// Whether the present reader continues the last base.
bool IsCurrent(const peer::LogState& state);
// nullptr: no base reaches the pin's cut.
const peer::LogBase* BaseFor(const peer::LogState& state, const peer::LogPin& pin);

bool NeedsBase(const peer::LogState& state, WallMicros now, Duration day);
// A base uses the packs of the one before, and so inherits their damage. The first of each week or start does not.
bool NeedsFullBase(const peer::LogState& state, WallMicros now, Duration day);

// Rule R14. The number of bases before the first one that serves a time from `window_begins` to `now`.
int ExpiredBases(const peer::LogState& state, WallMicros window_begins, WallMicros now);
// Removes so many bases, except for those that are `needed` by id. Returns whether the state has changed.
bool Retain(int expired, const std::set<std::string>& needed, peer::LogState* state);
// Whether a base or a later one may need the rounds in the folder.
bool IsFolderNeeded(const peer::LogState& state, uint64_t folder);

// ---- Cuts

// Extends the cut of a base by the rounds that follow it (rules R10 and R11).
class CutExtension {
 public:
  // `cut`: from the manifest of `base`. `time_us` is only passed on.
  CutExtension(const peer::LogBase& base, peer::TableCut cut, uint64_t stamp, WallMicros time_us);

  // The rounds come in the order of their numbers.
  void Add(const peer::LogRound& round);
  // No further round changes the cut.
  bool is_whole() const;
  // kCorrupt: the rounds so far lack changes.
  Result<peer::TableCut> Finish() &&;

 private:
  uint64_t reader_, base_stamp_;
  peer::TableCut cut_;  // Its versions are those up to which there is no gap.
  std::vector<uint64_t> closed_;
};

}  // namespace dynamo

// What a move has done, and the rules for what a command may do next. The state is the note of the stream's checkpoint,
// so the two change together, and only under the lease.
#pragma once

#include <array>

#include "tools/dynamoctl/moves/table_pairs.h"
#include "tools/dynamoctl/streams/checkpoints.h"

namespace dynamo::ctl {

struct MoveState {
  // kSweeping deletes what the target had before, and the source lacks. Once an import has ended, the checkpoint is
  // that of the way back.
  enum class Phase : uint8_t { kImportingExports, kCopying, kSweeping, kFollowing, kEnded };

  Side source = Side::kRemote;
  std::string remote_identity, store_identity;
  Phase phase = Phase::kCopying;
  bool target_had_items = false;
  std::string stream_view = {};  // Of the source.
  bool replaces = false;         // As in the wish that began the move.
  WallMicros base_us = 0;        // The time of the full export. 0: none was begun.
  uint64_t copied = 0;
  // Of the phase's Scan. Null: the segment has not begun. True: it has ended. Otherwise the last key that is done with.
  std::array<boost::json::value, kScanSegments> segments = {};
};

std::string_view NameOfPhase(MoveState::Phase phase);
std::string MoveStateText(const MoveState& state);
// nullopt: there has been no move. kCorrupt.
Result<std::optional<MoveState>> MoveStateIn(const Checkpoint& checkpoint);
// The side that the application writes to.
Side SideInUse(const MoveState& state);

struct MoveWish {
  enum class Base : uint8_t { kScan, kExports, kEndedImport };

  Side source = Side::kRemote;
  Base base = Base::kScan;
  bool replaces = false;  // What the target has.
};

// What a command finds. The store's identity is empty if the store lacks the table.
struct MoveSituation {
  std::string remote_identity, store_identity;
  bool source_has_stream = false, target_has_items = false, source_has_items = true;
};

enum class MoveStep : uint8_t { kBegin, kResume, kTurnBack, kNothing };
// kConflict: the command would lose or miss changes; the message names the cure.
Result<MoveStep> NextStepOfMove(const MoveWish& wish, const MoveSituation& found, const Checkpoint& checkpoint,
                                const std::string& state_table);

// nullopt: that table of the store has had no move. `client`: of its state table.
Result<std::optional<MoveState>> PeekAtMove(TableClient* client, const std::string& store_identity);

// The end of a message about records that are missing.
std::string CureOfGap(Side source);

}  // namespace dynamo::ctl

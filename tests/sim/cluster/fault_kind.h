// All kinds of faults of the simulator, and counts of them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace dynamo::sim {

enum class FaultKind : uint8_t {
  // Processes.
  kCrash,
  kRestartLoop,  // Crashes repeatedly while it starts.
  kPause,
  kSlowNode,
  // Links between hosts.
  kPartition,  // Two sides.
  kOneWay,     // One side does not hear the other.
  kPartial,    // Some pairs are cut: there is a bridge, or there are no clear sides.
  kHalfOpen,   // Connections silently lose all messages.
  kClog,       // A link delays all messages, then delivers them at once.
  // Messages; each message is counted.
  kDrop,
  kDelay,
  kReorder,
  kDuplicate,
  kCorrupt,
  kReset,
  // Disks.
  kUnsyncedLoss,  // Unsynced batches lost in crashes.
  kTornWrite,     // The log ends within a batch.
  kReadError,     // Reads fail for some time.
  kSyncError,
  kDiskFull,
  kBitFlip,
  kSlowDisk,
  kWipe,
  kRollback,  // An old snapshot is restored, or the log loses its synced end.
  kDiskSwap,  // Two nodes get each other's disk.
  // Wall clocks.
  kSkew,
  kJump,
  kBackwards,
  kDrift,
  // Clients; each operation is counted.
  kRetryStorm,
  kStaleContext,
  kForgedContext,
  kHugeContext,
  kOversizedValue,
  kSiblingFlood,
  // Changes of the members; counted when they are decided.
  kJoin,
  kLeave,
  kReplace,   // Replaces a member with a lost disk.
  kCapacity,  // Changes a capacity, or places all tokens anew.
  kCancel,    // Cancels a running change.
  kFlap,      // A member leaves, and joins again as a new node.
  kRivals,    // Two concurrent changes, of which one may win.
  // Rare faults, see DrawRareFaults.
  kRot,          // A block of a table is damaged: reads and scans fail until the node starts again.
  kWrongYear,    // The wall clock of one node or of all is off by years.
  kMove,         // A node gets another address.
  kLittleSpace,  // Disks accept only writes that free space, and tombstones.
  kPowerLoss,    // All nodes crash at once.
  kStalledDisk,  // No sync ends.
};
inline constexpr int kFaultKinds = static_cast<int>(FaultKind::kStalledDisk) + 1;
inline constexpr int kFirstRingChange = static_cast<int>(FaultKind::kJoin);
inline constexpr int kFirstRare = static_cast<int>(FaultKind::kRot);

constexpr bool IsRingChange(FaultKind kind) {
  return static_cast<int>(kind) >= kFirstRingChange && static_cast<int>(kind) < kFirstRare;
}

// The name in reports and in --only.
std::string_view Name(FaultKind kind);

// Trivially copyable: sent between processes as bytes.
struct FaultCounts {
  std::array<uint64_t, kFaultKinds> fired{};
  uint64_t lost_batches = 0;  // Unsynced, in crashes.
  uint64_t changes_of_n = 0;  // Decided changes. Not a kind, since kinds are drawn by number.
  uint64_t strikes = 0;       // The faults that storms and groups of sites cause themselves.
  uint64_t& operator[](FaultKind kind) { return fired[static_cast<size_t>(kind)]; }
  uint64_t operator[](FaultKind kind) const { return fired[static_cast<size_t>(kind)]; }
};

}  // namespace dynamo::sim

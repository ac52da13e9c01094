#include "node/adapter/rocksdb/rocksdb_read_memory.h"

#include <algorithm>

#include "common/base/check.h"

namespace dynamo {
namespace {

// RocksDB passes nothing of a read's caller to the file system.
thread_local ReadMemory* memory_of_thread = nullptr;

// As stored, as decompressed, and as returned; later as returned, as decoded, and in a message.
constexpr uint64_t kCopiesPerRead = 3;
constexpr uint64_t kRecordMemory = 400;
// The number of reader threads bounds the memory of smaller reads.
constexpr uint64_t kUncountedReadBytes = 256u << 10;

}  // namespace

ReadMemory::ReadMemory(const Headroom* headroom, Headroom::Rank rank, size_t value_bytes_max,
                       Headroom::Reservation* reservation)
    : headroom_(headroom), rank_(rank), value_bytes_max_(value_bytes_max), reservation_(reservation) {
  DYNAMO_CHECK(memory_of_thread == nullptr);
  memory_of_thread = this;
}

ReadMemory::~ReadMemory() { memory_of_thread = nullptr; }

bool ReadMemory::MayRead(size_t stored_bytes, bool is_blob) {
  constexpr uint64_t kLz4ExpansionMax = 255;
  if (memory_of_thread == nullptr || (!is_blob && stored_bytes <= kUncountedReadBytes)) return true;
  const uint64_t expanded = std::min<uint64_t>(kLz4ExpansionMax * stored_bytes, memory_of_thread->value_bytes_max_);
  return memory_of_thread->Need(kCopiesPerRead * stored_bytes, stored_bytes + 2 * expanded);
}

bool ReadMemory::MayKeep(size_t bytes, size_t records) {
  const uint64_t memory = kCopiesPerRead * bytes + kRecordMemory * records;
  if (memory <= kCopiesPerRead * kUncountedReadBytes || memory_of_thread == nullptr) return true;
  // In steps, so that most records take no lock.
  return memory_of_thread->Need(memory, memory | (kUncountedReadBytes - 1));
}

bool ReadMemory::Need(uint64_t certain_bytes, uint64_t possible_bytes) {
  if (refusal_) return false;
  if (Status fits = headroom_->CheckEverFits(certain_bytes); !fits) {
    refusal_ = std::move(fits.error());
  } else if (!headroom_->Grow(reservation_, rank_, std::max(certain_bytes, possible_bytes))) {
    refusal_ = Error{Errc::kOverloaded, "overload: no memory to read a large value; try again later"};
  }
  return !refusal_;
}

}  // namespace dynamo

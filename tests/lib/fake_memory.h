// A memory budget whose use a test sets.
#pragma once

#include <atomic>
#include <cstdint>

#include "common/base/headroom.h"

namespace dynamo {

struct FakeMemory {
  explicit FakeMemory(uint64_t bytes_of_a_percent)
      : percent(bytes_of_a_percent),
        headroom(100 * percent, {[this] { return (used_percent + freed_percent) * percent; },
                                 [this](uint64_t /*wanted*/) {
                                   freed_percent = 0;
                                   if (refusals_until_free-- == 0) used_percent = 0;
                                 }}) {}

  const uint64_t percent;
  std::atomic<uint64_t> used_percent = 0;
  std::atomic<uint64_t> freed_percent = 0;  // The allocator still has it.
  std::atomic<int64_t> refusals_until_free = INT64_MAX;
  Headroom headroom;
};

}  // namespace dynamo

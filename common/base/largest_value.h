// The largest value that clients may write to a node with a given memory budget.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>

namespace dynamo {

// A node coordinates one such value while it stores another as a replica, and flushes a third, each in several copies.
inline constexpr uint64_t kBudgetPerValueByte = 19, kBudgetBesideValues = 64u << 20;

inline uint64_t LargestValueIn(uint64_t budget_bytes) {
  return (budget_bytes - kBudgetBesideValues) / kBudgetPerValueByte;
}

// The end of the text that refuses a value. It is empty if the setting object-bytes-max refuses the value, too.
inline std::string BudgetAdvice(uint64_t value_bytes, uint64_t bytes_of_setting) {
  if (value_bytes > bytes_of_setting) return "";
  return fmt::format("; a value of {} bytes needs a memory budget of {} MiB (memory-budget-bytes)", value_bytes,
                     ((kBudgetBesideValues + kBudgetPerValueByte * value_bytes - 1) >> 20) + 1);
}

}  // namespace dynamo

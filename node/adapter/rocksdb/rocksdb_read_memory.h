// Gets the memory for the large values of one read of the store, whose sizes are known only while it runs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/base/headroom.h"

namespace dynamo {

// Applies to all that this thread reads while the object lives. After a refusal the result of the read means nothing.
class ReadMemory {
 public:
  // `headroom` and `reservation` outlive it. `value_bytes_max`: as in StoreSettings.
  ReadMemory(const Headroom* headroom, Headroom::Rank rank, size_t value_bytes_max, Headroom::Reservation* reservation);
  ~ReadMemory();
  ReadMemory(const ReadMemory&) = delete;
  ReadMemory& operator=(const ReadMemory&) = delete;

  // These return false if the read must end.
  // Before a block or blob with so many compressed bytes is read.
  static bool MayRead(size_t stored_bytes, bool is_blob);
  // Before the read keeps so much in all. `records`: of a hash or set, which its caller decodes.
  static bool MayKeep(size_t bytes, size_t records = 0);

  // kOverloaded: others have the memory. kTooLarge: the node never has it.
  const std::optional<Error>& refusal() const { return refusal_; }

 private:
  bool Need(uint64_t certain_bytes, uint64_t possible_bytes);

  const Headroom* headroom_;
  Headroom::Rank rank_;
  size_t value_bytes_max_;
  Headroom::Reservation* reservation_;
  std::optional<Error> refusal_;
};

}  // namespace dynamo

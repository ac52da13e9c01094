// The value of a key at the coordinator of a gathered transaction (transaction_plan.h).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "node/core/redis/commands.h"

namespace dynamo::redis {

// kTooLarge.
Error TooManyElements(uint64_t limit);

class GatheredKey {
 public:
  // The arguments are the replies to PEXPIRETIME and DUMP. Without a dump, a key that exists has a value that no
  // command may look at. kTooLarge: there is no memory for the value. kCorrupt: it is no dump.
  static Result<GatheredKey> Of(int64_t expiry, const std::optional<Bytes>& dump, const ExecContext& context);

  // For the commands. This outlives the result, and is not moved meanwhile.
  NamedKey Open() const;
  // Appends the commands that change the stored key to `after`.
  void AddChanges(const Bytes& name, const KeyState& after, std::vector<Command>* commands) const;

 private:
  // False: nothing was added, since writing the whole value is no more work.
  bool AddChangesOfFields(const Bytes& name, const KeyState& after, std::vector<Command>* commands) const;

  Object before_;
  WallMicros now_ = 0;
};

}  // namespace dynamo::redis

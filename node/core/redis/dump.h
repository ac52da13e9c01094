// The format of DUMP and RESTORE: the kind, and the string or the fields in their order. RENAME and COPY move values by
// it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "node/core/redis/commands.h"
#include "node/core/redis/key_state.h"

namespace dynamo::redis {

Bytes DumpOf(const KeyState& key);
// Calls `visit` for each field, or once for a string, whose name is empty. False: it has not the layout of DumpOf.
bool VisitDump(std::string_view dump,
               const std::function<void(Kind, std::string_view name, std::string_view value)>& visit);
// `dump`: one that VisitDump takes.
bool HasItsChecksum(std::string_view dump);

struct DumpedKey {
  std::optional<Bytes> dump;  // nullopt: the key has no value.
  int64_t expires_at = 0;     // In milliseconds since 1970; 0: never.
};

// What takes the changes of a key to a copy of it, which clients may have changed, too.
struct ChangesForCopy {
  std::vector<Command> commands;
  bool replaces = false;  // The commands write the whole value, and so are right only while the copy stays as it is.
  bool conflict = false;  // A field or string was changed on both sides. The commands leave it as the copy has it.
};
// `before` is what was copied; it and `now` have a value.
ChangesForCopy ChangesSince(const DumpedKey& before, const DumpedKey& now, const DumpedKey& copy);
// The command that removes from a copy of the set `before` the members that `now` lacks; nullopt: there are none, or
// `now` is no set.
std::optional<Command> RemovalsSince(std::string_view before, std::string_view now);

}  // namespace dynamo::redis

// The bytecode of the scripts that a shard has run last. Lua does not verify bytecode, so only the node's own compiler
// adds to it, and a script is found by its whole text.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "common/base/bytes.h"

namespace dynamo::redis {

class CompiledScripts {
 public:
  struct Compiled {
    Bytes code;
    uint64_t work = 0;  // Of the compilation. Each run is charged with it, so that all nodes end a script at one place.
  };

  explicit CompiledScripts(size_t bytes_max) : bytes_max_(bytes_max) {}

  // nullptr: not here. Valid until the next Add.
  const Compiled* Find(std::string_view text);
  // Drops the scripts that have not run for longest. A script that would take a quarter of the room is not kept.
  void Add(std::string_view text, Compiled compiled);
  size_t bytes() const { return bytes_; }

 private:
  struct Entry {
    Compiled compiled;
    uint64_t used = 0;
  };
  using Entries = std::map<Bytes, Entry, std::less<>>;

  size_t bytes_max_, bytes_ = 0;
  uint64_t uses_ = 0;
  Entries by_text_;
  std::map<uint64_t, Entries::iterator> by_use_;
};

}  // namespace dynamo::redis

// Ranges of keys that share a prefix.
#pragma once

#include "common/base/bytes.h"

namespace dynamo {

// The first key after all that begin with `prefix`; empty: there is none.
inline Bytes EndOfPrefix(Bytes prefix) {
  while (!prefix.empty() && prefix.back() == '\xff') prefix.pop_back();
  if (!prefix.empty()) prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

}  // namespace dynamo

// The large hashes and sets that a read has recently found behind on this node. If the link to the owner that runs a
// key's commands is cut, each read finds that, and would fetch the whole key. Other owners answer such reads.
#pragma once

#include <cstddef>
#include <deque>
#include <map>

#include "common/base/hash.h"
#include "common/base/time.h"

namespace dynamo {

class LaggingKeys {
 public:
  static constexpr Duration kKept{10'000'000};
  // With more keys the oldest are forgotten.
  static constexpr size_t kKeysMax = 4096;

  // Does nothing if it has the key.
  void Add(const Hash128& position, TimePoint now);
  bool Has(const Hash128& position, TimePoint now) const;

 private:
  std::map<Hash128, TimePoint> until_;
  std::deque<Hash128> oldest_first_;
};

}  // namespace dynamo

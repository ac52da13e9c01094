// Entries that were recently pruned from version vectors. On a key with frequent writes they would come back at once,
// with writes on their way to this owner and with contexts that clients have read before. So they are pruned from
// these, too.
//
// In memory, and for a limited time. If another owner has not pruned them, they come back from it in the end, and the
// next reap round removes them.
#pragma once

#include <cstddef>
#include <map>

#include "common/base/hash.h"
#include "common/base/time.h"
#include "node/core/version/version_vector.h"

namespace dynamo {

class PrunedEntries {
 public:
  explicit PrunedEntries(Duration kept) : kept_(kept) {}

  void Add(const Hash128& position, const VersionVector& entries, TimePoint now);
  // nullptr: nothing was pruned. Valid until the next call of Add.
  const VersionVector* Of(const Hash128& position, TimePoint now) const;

  // With more keys the oldest are forgotten.
  static constexpr size_t kKeysMax = 1024;

 private:
  struct Pruned {
    VersionVector entries;
    TimePoint until;
  };
  Duration kept_;
  std::map<Hash128, Pruned> pruned_;
};

}  // namespace dynamo

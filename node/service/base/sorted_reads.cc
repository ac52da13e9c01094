#include "node/service/base/sorted_reads.h"

#include <algorithm>
#include <span>
#include <utility>

namespace dynamo {

Async<Status> ReadSorted(Storage* storage, ColumnFamily family, std::vector<Bytes> keys, size_t page_bytes,
                         OnValue found) {
  constexpr size_t kKeysOfARead = 256;
  for (size_t next = 0; next < keys.size();) {
    const auto some = std::span(keys).subspan(next, std::min(kKeysOfARead, keys.size() - next));
    std::vector<Bytes> wanted(some.begin(), some.end());
    for (auto& value : co_await storage->GetMany(family, std::move(wanted), page_bytes)) {
      if (!value && value.error().code != Errc::kCorrupt) co_return Fail(std::move(value.error()));
      found(next++, std::move(value));
    }
  }
  co_return Status{};
}

}  // namespace dynamo

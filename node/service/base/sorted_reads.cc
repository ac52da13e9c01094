#include "node/service/base/sorted_reads.h"

#include <algorithm>
#include <span>
#include <utility>

namespace dynamo {

Async<Result<std::vector<ReadValue>>> ReadSome(GetMany get, std::vector<Bytes> keys, size_t page_bytes) {
  std::vector<ReadValue> values = co_await get(std::move(keys), page_bytes);
  for (ReadValue& value : values) {
    if (!value && value.error().code != Errc::kCorrupt) co_return Fail(std::move(value.error()));
  }
  co_return values;
}

Async<Status> ReadSorted(GetMany get, std::vector<Bytes> keys, size_t page_bytes, OnValue found) {
  constexpr size_t kKeysPerRead = 256;
  for (size_t next = 0; next < keys.size();) {
    const auto some = std::span(keys).subspan(next, std::min(kKeysPerRead, keys.size() - next));
    auto values = co_await ReadSome(get, std::vector(some.begin(), some.end()), page_bytes);
    if (!values) co_return Fail(std::move(values.error()));
    for (ReadValue& value : *values) found(next++, std::move(value));
  }
  co_return Status{};
}

}  // namespace dynamo

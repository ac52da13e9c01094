#include "node/service/journal/reap_list.h"

#include <algorithm>
#include <utility>

#include "node/service/base/range_scan.h"

namespace dynamo {

Async<Result<std::vector<KeyPtr>>> ReapList::Next() {
  // A round asks all members, however few objects it removes.
  constexpr size_t kPagesAtOnce = 512, kBytesAtOnce = 32u << 10;
  std::vector<KeyPtr> keys;
  if (from_ > until_) co_return keys;
  const auto pages =
      co_await shard_->env.storage->Scan(ColumnFamily::kNames, ReapListKey(partition_, list_, from_),
                                         ReapListKey(partition_, list_, until_ + 1), kPagesAtOnce, kBytesAtOnce);
  if (!pages) co_return Fail(pages.error());
  deletions_.clear();
  bytes_ = BytesOf(*pages);
  for (const auto& [page_key, page] : *pages) {
    deletions_.push_back(JournalDelete(page_key));
    const Result<std::vector<JournalEntry>> names = ReadReapPage(page);
    if (!names) journal_->Change(partition_).listed_for.reset();
    for (size_t i = 0; names && i < names->size(); ++i) {
      if (Result<KeyPtr> key = PlaceName((*names)[i].name, shard_->topology())) keys.push_back(*std::move(key));
    }
  }
  names_ = keys.size();
  std::ranges::sort(keys, {}, &PlacedKey::storage_key);
  keys.erase(std::ranges::unique(keys, {}, &PlacedKey::storage_key).begin(), keys.end());
  if (!keys.empty() || pages->empty()) co_return keys;
  if (Status done = co_await Done(); !done) co_return Fail(std::move(done.error()));
  co_return co_await Next();
}

Async<Status> ReapList::Done() {
  if (Status stored = co_await journal_->Close(partition_); !stored) co_return stored;
  const Bytes last = deletions_.back().key;
  const Result<WriteSequence> deleted = co_await shard_->env.storage->Write(std::exchange(deletions_, {}));
  if (!deleted) co_return Fail(deleted.error());
  from_ = ByteReader(std::string_view(last).substr(last.size() - sizeof(uint64_t))).U64() + 1;
  // After a crash the count may be too high, until the reaper finds both lists empty.
  uint64_t& listed = journal_->Change(partition_).listed;
  listed -= std::min(listed, names_);
  co_return Status{};
}

}  // namespace dynamo

// A table that many threads read and write at once, at a node or at another server.
#pragma once

#include <boost/asio/thread_pool.hpp>
#include <map>

#include "tools/dynamoctl/tables/item_batches.h"

namespace dynamo::ctl {

// Calls `work` for each segment of a Scan, in a thread each. Returns the first error.
Status ForEachSegment(const std::function<Status(size_t segment)>& work);

struct WriteTerms {
  // Precedes each request, which a transient error delays and another error prevents.
  std::function<Status()> may_write;
  // For an item that the table refuses. The others are written unless this fails.
  std::function<Status(const boost::json::value& key, const std::string& why)> on_refused;
};

// Thread-safe. Errors as TableClient::SendOnce, after the retries.
class LiveTable {
 public:
  // What all tables of a command share. It outlives them.
  struct Shared {
    Shared(std::chrono::seconds longest_retry, double rate) : retry(longest_retry), remote_pace(rate) {}

    static constexpr size_t kBatchesAtOnce = 32;

    const std::chrono::seconds retry;
    Pace remote_pace;  // Of the items that are read and written at the other server.
    Pace store_pace{0};
    boost::asio::thread_pool writers{kBatchesAtOnce};
    std::mutex long_answers;
  };

  // `pace`: one of those of `shared`.
  LiveTable(TableAddress address, const boost::json::value& definition, Shared* shared, Pace* pace);

  const TableAddress& address() const { return address_; }
  const TableKey& key() const { return key_; }
  Retries* retries() { return &retries_; }
  TableClient NewClient() { return {&address_, &retries_}; }

  Result<ScannedPage> Scan(size_t segment, const boost::json::value& after);
  // Passes on the items of different keys, in any order.
  Status Read(const boost::json::array& keys, const std::function<void(boost::json::value)>& take);
  // What `summarize` makes of each key's item, in the order of the keys. Summary(): there is no item.
  template <class Summary>
  Result<std::vector<Summary>> ReadSummaries(const boost::json::array& keys,
                                             const std::function<Summary(const boost::json::value&)>& summarize) {
    std::map<Hash128, Summary> found;
    const Status read =
        Read(keys, [&](const boost::json::value& item) { found[key_.DigestOf(item)] = summarize(item); });
    if (!read) return Fail(read.error());
    std::vector<Summary> summaries;
    summaries.reserve(keys.size());
    for (const boost::json::value& key : keys) summaries.push_back(found[key_.DigestOf(key)]);
    return summaries;
  }
  // The digest of each key's item, in the order of the keys. nullopt: there is no item.
  Result<std::vector<std::optional<Hash128>>> ReadDigests(const boost::json::array& keys);
  // The changes have different keys. Returns when none is under way.
  Status Write(ItemChanges changes, const WriteTerms& terms);

 private:
  // Lends a client that has a connection.
  template <class Work>
  auto WithClient(const Work& work);
  Status WriteBatch(ItemChanges batch, const WriteTerms& terms);

  const TableAddress address_;
  const TableKey key_;
  Shared* shared_;
  Pace* pace_;
  Retries retries_;
  std::mutex mutex_;
  std::vector<TableClient> idle_clients_;  // Guarded by the mutex.
};

// Writes the present items of these different keys into the target, and deletes those that the source lacks.
Status CopyKeys(const boost::json::array& keys, LiveTable* source, LiveTable* target, const WriteTerms& terms);
// Copies those whose items differ, and again if the source has changed meanwhile. Returns the keys that still differ.
Result<boost::json::array> MendKeys(boost::json::array keys, LiveTable* source, LiveTable* target,
                                    const WriteTerms& terms);

}  // namespace dynamo::ctl

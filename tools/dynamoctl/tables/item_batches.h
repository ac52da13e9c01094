// Reads, writes and compares the items of a table in batches.
#pragma once

#include <vector>

#include "common/base/hash.h"
#include "tools/dynamoctl/tables/table_client.h"

namespace dynamo::ctl {

inline constexpr size_t kItemsPerBatch = 25, kBytesOfABatch = 512u << 10, kKeysPerBatch = 100;

struct ItemChange {
  boost::json::value item;  // Or the key of a deleted item.
  bool deletes = false;
  std::string origin = {};      // For messages.
  boost::json::value key = {};  // As the source names it; null: it does not.
};

using ItemChanges = std::vector<ItemChange>;

// The names of a table's key attributes.
class TableKey {
 public:
  // `description`: the table's, from DescribeTable.
  explicit TableKey(const boost::json::value& description);

  boost::json::value Of(const boost::json::value& item) const;
  Hash128 DigestOf(const boost::json::value& item) const;

 private:
  std::vector<std::string> names_;
};

// Equal items have one digest, whatever the order of their attributes and sets, and the spelling of their numbers.
Hash128 DigestOfItem(const boost::json::value& item);

boost::json::object ObjectWith(std::string_view name, boost::json::value value);

// Returns the bytes that the change counts towards kBytesOfABatch.
size_t PrepareForBatch(ItemChange* change);
// One BatchWriteItem, which removes from `batch` what is written. kOverloaded: some is left. Otherwise as SendOnce.
Status WriteBatchOnce(TableClient* client, const TableKey& key, ItemChanges* batch);

// Passes on the items of up to kKeysPerBatch different keys, by consistent reads. `long_answers`: as in SendOnce.
Status ReadBatch(TableClient* client, Retries* retries, boost::json::array keys, std::mutex* long_answers,
                 const std::function<void(boost::json::value)>& take);

// The C library keeps what a thread has freed for that thread alone.
void ReturnFreeMemory();

// `send` takes from `left` what is done. The time for retries begins anew after any progress.
template <class Container>
Status SendUntilEmpty(Retries* retries, const Container& left, const std::function<Status()>& send) {
  Status done;
  while (done && !left.empty()) {
    done = retries->Run([&, before = left.size()] {
      const Status sent = send();
      return !sent && IsTransient(sent.error().code) && left.size() < before ? Status() : sent;
    });
  }
  return done;
}

}  // namespace dynamo::ctl

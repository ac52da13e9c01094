// A client of DynamoDB Streams, for a node or for AWS. It repeats no request.
#pragma once

#include <mutex>

#include "tools/dynamoctl/streams/lineage.h"
#include "tools/dynamoctl/tables/table_client.h"

namespace dynamo::ctl {

// Longer than a node takes for any answer by default, and short enough to notice a dead one soon.
inline constexpr std::chrono::seconds kStreamSilenceMax{15};

struct StreamListing {
  // kEnabling: some changes may still get no record. kEnabled: also while it is being disabled.
  // kDisabled: it gets no further shards.
  enum class State : uint8_t { kEnabling, kEnabled, kDisabled };

  std::string arn;
  std::string partition_key;  // The name of that attribute.
  State state = State::kEnabled;
  WallMicros created_us = 0;
  std::vector<ListedShard> shards = {};

  bool is_disabled() const { return state == State::kDisabled; }
};

struct RecordsPage {
  boost::json::array records;
  std::string next_iterator;  // Empty: the shard has ended. On AWS, a page without records proves nothing.
};

// Records at or after the position are gone.
bool IsTrimmed(const Error& error);
// Of a member in seconds since 1970, rounded down. 0: it is absent.
WallMicros TimeIn(const boost::json::value& object, std::string_view name);
// Of a record as GetRecords has it.
std::string SequenceOfRecord(const boost::json::value& record);
WallMicros CreationOfRecord(const boost::json::value& record);

// Errors as TableClient::SendOnce.
class StreamClient {
 public:
  explicit StreamClient(const TableAddress& table) : table_(table), streams_(AddressOfStreams(table)) {}
  StreamClient(const StreamClient&) = delete;
  StreamClient& operator=(const StreamClient&) = delete;

  // The ARN of the table's enabled stream. kNotFound: it has none; the message names the cure.
  Result<std::string> EnabledStream();
  // The ARN of the first stream of the table that is younger than this one, or else of another enabled one. Empty:
  // there is none.
  Result<std::string> StreamAfter(const std::string& arn);
  Result<StreamListing> List(const std::string& arn);
  // Returns an iterator. A node also turns the oldest and the latest position into one that stays the same.
  Result<std::string> Open(const std::string& arn, const std::string& shard, ShardPosition* position);
  // `if_long`: as in TableClient::SendOnce.
  Result<RecordsPage> Read(const std::string& iterator, std::unique_lock<std::mutex>* if_long);

 private:
  const TableAddress table_, streams_;
  Retries no_retries_{std::chrono::seconds(0)};
  TableClient client_{&streams_, &no_retries_, kStreamSilenceMax};
};

}  // namespace dynamo::ctl

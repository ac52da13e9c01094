// The records that a trigger has given up on, in its state table. They are stored whole, because the stream forgets
// them.
//
// A record may be larger than an item, so it has *parts* of the kind "record", and a *head* of the kind "failed". The
// head is written last and deleted first. The ids of heads sort as the records of one item do.
#pragma once

#include <functional>

#include "tools/dynamoctl/streams/checkpoints.h"
#include "tools/dynamoctl/triggers/events.h"

namespace dynamo::ctl {

struct FailedRecord {
  std::string id;
  std::string reason;
  WallMicros failed_us = 0;
  EventRecord record;
  uint64_t parts = 0;
};

// Errors as TableClient::Call.
class FailedRecords {
 public:
  static constexpr uint64_t kCountedMax = 10'000;

  // `state_table` outlives it. `retry`: how long a call is repeated.
  FailedRecords(const TableAddress* state_table, std::chrono::seconds retry)
      : retry_(retry), client_(state_table, &no_retries_, kStreamSilenceMax) {}

  // A repetition replaces the record.
  Status Store(const std::string& stream_arn, const EventRecord& record, const std::string& reason);
  // Up to about kCountedMax.
  Result<uint64_t> Count();
  // In their order, until `take` fails.
  Status Visit(const std::function<Status(const FailedRecord&)>& take);
  Status Delete(const FailedRecord& failed);

 private:
  Result<boost::json::value> Call(std::string_view operation, boost::json::object request);
  // `take` gets each page, and returns whether it wants more.
  Status QueryHeads(const char* select, const std::function<Result<bool>(const boost::json::value&)>& take);
  // nullopt: it is being deleted.
  Result<std::optional<FailedRecord>> Complete(const boost::json::value& head);

  std::chrono::seconds retry_;
  Retries no_retries_{std::chrono::seconds(0)};
  TableClient client_;
};

}  // namespace dynamo::ctl

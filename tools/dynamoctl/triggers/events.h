// The events that a trigger posts, and what the answer of a receiver means.
#pragma once

#include <boost/json/value.hpp>
#include <string>
#include <vector>

#include "common/base/time.h"
#include "common/http/message.h"

namespace dynamo::ctl {

enum class EventFormat : uint8_t { kLambda, kCloudEvents };

// Lambda's limit for an event. A larger record is sent alone.
inline constexpr size_t kEventBytesMax = 6'000'000;

struct EventRecord {
  std::string sequence;
  std::string partition_key;  // Its value, as the record's JSON has it.
  WallMicros created_us = 0;
  std::string json;
};
using EventBatch = std::vector<const EventRecord*>;

// Lambda's record differs from that of GetRecords in a few fields, which filters and handlers test.
void TurnIntoLambdaRecord(const std::string& stream_arn, boost::json::value* record);
// `partition_key`: the name of that attribute.
EventRecord EventRecordOf(const boost::json::value& record, const std::string& partition_key);

std::string_view ContentTypeOf(EventFormat format);
// An event of CloudEvents has one record.
std::string EventOf(EventFormat format, const EventBatch& batch);

struct Verdict {
  // kBusy: the receiver has not tried the records, so this uses no attempt.
  // kTooLarge: it may take fewer of them at once.
  enum class Outcome : uint8_t { kDelivered, kBusy, kTooLarge, kFailed };

  Outcome outcome = Outcome::kDelivered;
  std::string cause = {};
  std::string detail = {};         // From the answer, so it may quote items.
  std::vector<size_t> named = {};  // The failed records that the answer names, by their places. Ascending.
};

struct AnswerRules {
  EventFormat format = EventFormat::kLambda;
  bool reports_item_failures = false;
};
// `answer`: as from http::Client::Send.
Verdict VerdictOn(const Result<http::Answer>& answer, const EventBatch& batch, AnswerRules rules);

}  // namespace dynamo::ctl

#include "tools/dynamoctl/triggers/events.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <map>
#include <set>

#include "common/admin/log_window.h"
#include "tools/dynamoctl/streams/stream_client.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

// In the structured mode, since a partition key does not fit into a header as it is.
std::string CloudEventOf(const EventRecord& record) {
  json::value data = ParseDocument(record.json).value_or(nullptr);
  return json::serialize(json::object{{"specversion", "1.0"},
                                      {"id", StringIn(data, "eventID")},
                                      {"source", StringIn(data, "eventSourceARN")},
                                      {"type", "dynamo.item." + ToLower(StringIn(data, "eventName"))},
                                      {"time", admin::MomentText(record.created_us / 1000)},
                                      {"partitionkey", record.partition_key},
                                      {"datacontenttype", "application/json"},
                                      {"data", std::move(data)}});
}

Verdict FailureOf(std::string cause, std::string_view body) {
  constexpr size_t kDetailBytesMax = 500;
  return {Verdict::Outcome::kFailed, std::move(cause),
          ReplaceInvalidUtf8(std::string(Trimmed(body.substr(0, kDetailBytesMax))))};
}

Verdict VerdictOnItemFailures(const json::value& failures, const EventBatch& batch, std::string_view body) {
  if (!failures.is_array()) return FailureOf("the receiver's batchItemFailures is no list", body);
  std::map<std::string_view, size_t> places;
  for (size_t place = 0; place < batch.size(); ++place) places[batch[place]->sequence] = place;
  std::set<size_t> named;
  for (const json::value& failure : failures.get_array()) {
    const auto found = places.find(StringIn(failure, "itemIdentifier"));
    if (found == places.end())
      return FailureOf("an itemIdentifier of the receiver is no SequenceNumber of the batch", body);
    named.insert(found->second);
  }
  Verdict verdict = FailureOf("the receiver reports failed records", body);
  verdict.named.assign(named.begin(), named.end());
  return verdict;
}

// Web frameworks send the name of the status as the body.
bool IsPlainConsent(std::string_view body) {
  return body.empty() || SameWord(body, "OK") || SameWord(body, "Created") || SameWord(body, "Accepted");
}

// Lambda reports a function's error with the status 200 and a header. Its emulator leaves the header out.
Verdict VerdictOnResult(const http::Answer& answer, const EventBatch& batch, AnswerRules rules) {
  if (!answer.header("X-Amz-Function-Error").empty()) return FailureOf("the function has failed", answer.body);
  if (IsPlainConsent(TrimAscii(answer.body))) return {};
  boost::system::error_code malformed;
  json::parse_options options;
  options.max_depth = 256;
  const json::value result = json::parse(answer.body, malformed, {}, options);
  if (malformed && rules.format == EventFormat::kCloudEvents) return {};
  if (malformed)
    return FailureOf("the receiver's answer must be empty or JSON, as a function's result is", answer.body);
  if (!MemberOf(result, "errorType").is_null()) return FailureOf("the function has failed", answer.body);
  const json::value& failures = MemberOf(result, "batchItemFailures");
  if (failures.is_null() || failures == json::array()) return {};
  if (rules.reports_item_failures) return VerdictOnItemFailures(failures, batch, answer.body);
  // Lambda would drop these records.
  return FailureOf("the receiver reports failed records, but the trigger lacks ReportBatchItemFailures", answer.body);
}

}  // namespace

void TurnIntoLambdaRecord(const std::string& stream_arn, json::value* record) {
  json::object& fields = record->get_object();
  // AWS writes it with an exponent.
  fields["dynamodb"].get_object()["ApproximateCreationDateTime"] = CreationOfRecord(*record) / 1'000'000;
  if (const json::value identity = MemberOf(*record, "userIdentity"); identity.is_object())
    fields["userIdentity"] = {{"type", StringIn(identity, "Type")}, {"principalId", StringIn(identity, "PrincipalId")}};
  fields["eventSourceARN"] = stream_arn;
}

EventRecord EventRecordOf(const json::value& record, const std::string& partition_key) {
  const json::value& key = MemberOf(MemberOf(MemberOf(record, "dynamodb"), "Keys"), partition_key);
  return {SequenceOfRecord(record), StringIn(key, "S") + StringIn(key, "N") + StringIn(key, "B"),
          CreationOfRecord(record), json::serialize(record)};
}

std::string_view ContentTypeOf(EventFormat format) {
  return format == EventFormat::kLambda ? "application/json" : "application/cloudevents+json; charset=utf-8";
}

std::string EventOf(EventFormat format, const EventBatch& batch) {
  if (format == EventFormat::kCloudEvents) return CloudEventOf(*batch.front());
  std::string event = R"({"Records":[)";
  for (const EventRecord* record : batch) event.append(record == batch.front() ? "" : ",").append(record->json);
  return event + "]}";
}

Verdict VerdictOn(const Result<http::Answer>& answer, const EventBatch& batch, AnswerRules rules) {
  // With kTimeout, which includes a connection that ends without an answer, the receiver may have got the request.
  if (!answer && answer.error().code == Errc::kTimeout) return FailureOf(answer.error().message, "");
  if (!answer) return {Verdict::Outcome::kBusy, answer.error().message};
  if (!answer->ok()) {
    Verdict verdict = FailureOf(fmt::format("the receiver answers with the status {}", answer->status), answer->body);
    if (answer->status == 429 || answer->status == 503) verdict.outcome = Verdict::Outcome::kBusy;
    if (answer->status == 413) verdict.outcome = Verdict::Outcome::kTooLarge;
    return verdict;
  }
  return VerdictOnResult(*answer, batch, rules);
}

}  // namespace dynamo::ctl

// The parts of a trigger that have no I/O: filters, the meaning of answers, and repetitions.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <random>

#include "tools/dynamoctl/triggers/batch_delivery.h"
#include "tools/dynamoctl/triggers/event_filter.h"

namespace dynamo::ctl {
namespace {

using enum Verdict::Outcome;

TEST(EventFilter, MatchesAsLambdaDoes) {
  const boost::json::value record = boost::json::parse(
      R"({"eventName": "MODIFY", "dynamodb": {"NewImage": {"city": {"S": "Zürich"}, "tags": {"SS": ["a", "b"]}}}})");
  const std::pair<const char*, bool> cases[] = {
      {R"({"eventName": ["INSERT", "MODIFY"]})", true},
      {R"({"eventName": ["REMOVE"]})", false},
      {R"({"eventName": [{"anything-but": ["MODIFY"]}]})", false},
      {R"({"eventName": [{"anything-but": "REMOVE"}]})", true},
      {R"({"dynamodb": {"NewImage": {"city": {"S": [{"prefix": "Zü"}]}}}})", true},
      {R"({"dynamodb": {"NewImage": {"tags": {"SS": ["b"]}}}})", true},
      {R"({"dynamodb": {"OldImage": {"city": {"S": [{"exists": false}]}}}})", true},
      {R"({"eventName": ["MODIFY"], "dynamodb": {"OldImage": {"city": {"S": [{"exists": true}]}}}})", false},
      {R"({"userIdentity": {"type": ["Service"]}})", false}};
  for (const auto& [pattern, passes] : cases) {
    const Result<EventFilter> filter = EventFilter::Parse({pattern});
    ASSERT_TRUE(filter) << pattern << filter.error().message;
    EXPECT_EQ(filter->Passes(record), passes) << pattern;
  }
}

TEST(EventFilter, RefusesWhatItWouldMisread) {
  for (const char* pattern :
       {"", "[]", R"({"eventName": "INSERT"})", R"({"eventName": []})", R"({"eventName": [{"suffix": "T"}]})",
        R"({"eventname": ["INSERT"]})", R"({"eventVersion": [1.1]})", R"({"dynamodb": {"Keys": {"a": {"S": [5]}}}})",
        R"({"dynamodb": {"NewImage": {"a": {"BOOL": ["true"]}}}})"}) {
    EXPECT_FALSE(EventFilter::Parse({pattern})) << pattern;
  }
}

TEST(Verdict, TellsFailuresFromAReceiverThatIsAway) {
  const EventRecord first{"1", "a", 0, "{}"}, second{"2", "a", 0, "{}"};
  const auto verdict = [&](Result<http::Answer> answer, bool reports = true) {
    return VerdictOn(answer, {&first, &second}, {EventFormat::kLambda, reports});
  };
  for (const char* body : {"", "OK", "null", R"("done")", R"({"batchItemFailures": []})"})
    EXPECT_EQ(verdict(http::Answer{200, {}, body}).outcome, kDelivered) << body;
  for (const char* body :
       {"<html>", R"({"errorType": "KeyError"})", R"({"batchItemFailures": [{"itemIdentifier": "7"}]})"}) {
    EXPECT_EQ(verdict(http::Answer{200, {}, body}).outcome, kFailed) << body;
    EXPECT_THAT(verdict(http::Answer{200, {}, body}).named, ::testing::IsEmpty()) << body;
  }
  const http::Answer partly{200, {}, R"({"batchItemFailures": [{"itemIdentifier": "2"}]})"};
  EXPECT_THAT(verdict(partly).named, ::testing::ElementsAre(1));
  EXPECT_EQ(verdict(partly, /*reports=*/false).outcome, kFailed);
  for (const int status : {302, 404, 500}) EXPECT_EQ(verdict(http::Answer{status, {}, ""}).outcome, kFailed);
  for (const int status : {429, 503}) EXPECT_EQ(verdict(http::Answer{status, {}, ""}).outcome, kBusy);
  EXPECT_EQ(verdict(http::Answer{413, {}, ""}).outcome, kTooLarge);
  EXPECT_EQ(VerdictOn(http::Answer{200, {}, R"({"errorType": "E"})"}, {&first}, {EventFormat::kCloudEvents}).outcome,
            kFailed);
  EXPECT_EQ(verdict(Fail(Errc::kUnavailable, "refused")).outcome, kBusy);
  EXPECT_EQ(verdict(Fail(Errc::kTimeout, "silent")).outcome, kFailed);
}

// The receiver fails at its first poison record, is sometimes busy, and takes no large batch.
Verdict AnswerWithPoison(const EventBatch& batch, bool names_records, std::mt19937& random) {
  if (random() % 4 == 0) return {kBusy};
  if (batch.size() > 12) return {kTooLarge};
  const auto poison = std::ranges::find(batch, "poison", &EventRecord::json);
  if (poison == batch.end()) return {};
  Verdict verdict{kFailed};
  if (names_records) verdict.named = {static_cast<size_t>(poison - batch.begin())};
  return verdict;
}

TEST(BatchDelivery, GivesUpOnlyThePoisonAndEndsEachRecordOnceInOrder) {
  for (unsigned seed = 1; seed <= 300; ++seed) {
    std::mt19937 random(seed);
    std::vector<EventRecord> records(1 + random() % 20);
    EventBatch batch;
    for (EventRecord& record : records) {
      record.json = random() % 5 == 0 ? "poison" : "good";
      batch.push_back(&record);
    }
    const bool names_records = seed % 3 != 0;
    BatchDelivery delivery(batch, {static_cast<int>(random() % 3), RetryRules::kNoLimit, /*bisects=*/seed % 3 != 1});
    EventBatch ended;
    while (!delivery.done()) {
      const BatchDelivery::Step step = delivery.OnVerdict(AnswerWithPoison(delivery.next(), names_records, random));
      for (const EventRecord* record : step.delivered) EXPECT_EQ(record->json, "good") << seed;
      for (const EventRecord* record : step.given_up) EXPECT_EQ(record->json, "poison") << seed;
      ended.insert(ended.end(), step.delivered.begin(), step.delivered.end());
      ended.insert(ended.end(), step.given_up.begin(), step.given_up.end());
    }
    EXPECT_EQ(ended, batch) << seed;
  }
}

TEST(BatchDelivery, BusyReceiverUsesNoAttemptAndAgeEndsOnlyOldRecords) {
  const EventRecord old{"1", "a", 0, ""}, young{"2", "a", 50'000'000, ""};
  BatchDelivery delivery({&old, &young}, {/*retry_attempts_max=*/1, /*record_age_seconds_max=*/60});
  for (int i = 0; i < 10; ++i) EXPECT_THAT(delivery.OnVerdict({kBusy}).given_up, ::testing::IsEmpty());
  EXPECT_THAT(delivery.TakeExpired(70'000'000), ::testing::ElementsAre(&old));
  EXPECT_THAT(delivery.OnVerdict({kFailed}).given_up, ::testing::IsEmpty());
  EXPECT_THAT(delivery.OnVerdict({kFailed}).given_up, ::testing::ElementsAre(&young));
  EXPECT_TRUE(delivery.done());
}

}  // namespace
}  // namespace dynamo::ctl

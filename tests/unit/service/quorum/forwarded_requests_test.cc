#include "node/service/quorum/forwarded_requests.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace dynamo {
namespace {

using ::testing::ElementsAre;

TimePoint At(int64_t us) { return TimePoint(Duration(us)); }
SharedBytes Answer(const std::string& text) { return std::make_shared<const Bytes>(text); }

struct Asker {
  std::vector<std::string> answers;
  Responder responder() {
    return [this](SharedBytes answer) { answers.push_back(*answer); };
  }
};

const ForwardedRequests::RequestId kId{NodeId{1}, 77};

TEST(ForwardedRequests, DuplicateDuringTheRequestGetsTheSameAnswer) {
  ForwardedRequests log(10);
  Asker first, second;
  EXPECT_EQ(log.Begin(kId, At(0), At(100), first.responder()), ForwardedRequests::Arrival::kNew);
  EXPECT_EQ(log.Begin(kId, At(1), At(101), second.responder()), ForwardedRequests::Arrival::kDuplicate);
  log.Finish(kId, Answer("done"));
  EXPECT_THAT(first.answers, ElementsAre("done"));
  EXPECT_THAT(second.answers, ElementsAre("done"));
}

TEST(ForwardedRequests, DuplicateAfterTheAnswerGetsItAgain) {
  ForwardedRequests log(10);
  Asker first, second;
  EXPECT_EQ(log.Begin(kId, At(0), At(100), first.responder()), ForwardedRequests::Arrival::kNew);
  log.Finish(kId, Answer("done"));
  EXPECT_EQ(log.Begin(kId, At(50), At(150), second.responder()), ForwardedRequests::Arrival::kDuplicate);
  EXPECT_THAT(second.answers, ElementsAre("done"));
}

TEST(ForwardedRequests, RemembersRequestWithLongAnswerButNotTheAnswer) {
  ForwardedRequests log(10);
  Asker first, second;
  EXPECT_EQ(log.Begin(kId, At(0), At(100), first.responder()), ForwardedRequests::Arrival::kNew);
  log.Finish(kId, Answer(std::string(100'000, 'x')));
  EXPECT_EQ(first.answers.size(), 1u);
  EXPECT_EQ(log.Begin(kId, At(50), At(150), second.responder()), ForwardedRequests::Arrival::kDuplicate);
  EXPECT_TRUE(second.answers.empty());
}

TEST(ForwardedRequests, RepeatAnswersOnlyKnownRequests) {
  ForwardedRequests log(10);
  Asker first, second;
  EXPECT_FALSE(log.Repeat(kId, second.responder()));
  EXPECT_EQ(log.size(), 0u);
  EXPECT_EQ(log.Begin(kId, At(0), At(100), first.responder()), ForwardedRequests::Arrival::kNew);
  log.Finish(kId, Answer("no"));
  EXPECT_TRUE(log.Repeat(kId, second.responder()));
  EXPECT_THAT(second.answers, ElementsAre("no"));
}

TEST(ForwardedRequests, NumbersBelongToTheirNode) {
  ForwardedRequests log(10);
  Asker asker;
  EXPECT_EQ(log.Begin(kId, At(0), At(100), asker.responder()), ForwardedRequests::Arrival::kNew);
  EXPECT_EQ(log.Begin({NodeId{2}, 77}, At(0), At(100), asker.responder()), ForwardedRequests::Arrival::kNew);
}

TEST(ForwardedRequests, RemembersRequestsAcrossASuspension) {
  ForwardedRequests log(10);
  Asker asker;
  EXPECT_EQ(log.Begin(kId, At(0), At(2'000'000), asker.responder()), ForwardedRequests::Arrival::kNew);
  // Ten seconds later another request is read, then the duplicate.
  EXPECT_EQ(log.Begin({NodeId{1}, 78}, At(10'000'000), At(12'000'000), asker.responder()),
            ForwardedRequests::Arrival::kNew);
  EXPECT_EQ(log.Begin(kId, At(10'000'001), At(12'000'000), asker.responder()), ForwardedRequests::Arrival::kDuplicate);
}

TEST(ForwardedRequests, ForgetsExpiredRequests) {
  ForwardedRequests log(1000);
  Asker asker;
  for (int64_t i = 0; i < 100; ++i) {
    const TimePoint now = At(i * 100'000);
    EXPECT_EQ(log.Begin({NodeId{1}, static_cast<uint64_t>(i)}, now, now + Duration(500'000), asker.responder()),
              ForwardedRequests::Arrival::kNew);
    EXPECT_LE(log.size(), 17u);  // Half a second's and one more second's.
  }
}

TEST(ForwardedRequests, AtTheLimitForgetsTheOldestAnswer) {
  ForwardedRequests log(2);
  Asker asker;
  EXPECT_EQ(log.Begin({NodeId{1}, 1}, At(0), At(100), asker.responder()), ForwardedRequests::Arrival::kNew);
  EXPECT_EQ(log.Begin({NodeId{1}, 2}, At(0), At(200), asker.responder()), ForwardedRequests::Arrival::kNew);
  log.Finish({NodeId{1}, 2}, Answer("done"));
  EXPECT_EQ(log.Begin({NodeId{1}, 3}, At(50), At(300), asker.responder()), ForwardedRequests::Arrival::kNew);
  EXPECT_EQ(log.Begin({NodeId{1}, 1}, At(50), At(300), asker.responder()), ForwardedRequests::Arrival::kDuplicate);
  EXPECT_EQ(log.size(), 2u);
}

TEST(ForwardedRequests, AtTheLimitRejectsRequestsIfAllAreInProgress) {
  ForwardedRequests log(2);
  Asker asker;
  EXPECT_EQ(log.Begin({NodeId{1}, 1}, At(0), At(100), asker.responder()), ForwardedRequests::Arrival::kNew);
  EXPECT_EQ(log.Begin({NodeId{1}, 2}, At(0), At(200), asker.responder()), ForwardedRequests::Arrival::kNew);
  EXPECT_EQ(log.Begin({NodeId{1}, 3}, At(50), At(300), asker.responder()), ForwardedRequests::Arrival::kFull);
  EXPECT_EQ(log.Begin({NodeId{1}, 3}, At(101), At(300), asker.responder()), ForwardedRequests::Arrival::kNew);
  EXPECT_EQ(log.Begin({NodeId{1}, 2}, At(101), At(300), asker.responder()), ForwardedRequests::Arrival::kDuplicate);
  EXPECT_EQ(log.size(), 2u);
}

}  // namespace
}  // namespace dynamo

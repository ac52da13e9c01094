#include "node/protocol/error_text.h"

#include <gtest/gtest.h>

#include "node/protocol/messages.h"

namespace dynamo {
namespace {

using Which = QuorumShortfall::Which;

// The texts are those that release 0.1.0 sends and parses.
TEST(ErrorText, FactsSurviveTheWayBetweenNodes) {
  const std::pair<Error, std::string> cases[] = {
      {{Errc::kQuorumUnmet, "too few", Effect::kPossible, QuorumShortfall{Which::kW, 2, 1}},
       "{w_val_unsatisfied,2,1} too few; the write may still take effect"},
      {{Errc::kUnavailable, "too few", Effect::kUnstated, QuorumShortfall{Which::kNodeConfirms, 3, 12}},
       "{node_confirms_val_unsatisfied,3,12} too few"},
      {NViolationError(3, "w is 5"), "{n_val_violation,3} w is 5"},
      {UnknownTypeError("it's"), "No bucket-type named 'it's'"},
      {ConditionError(FailedCondition::kExists, "it exists"), "match_found: it exists"},
      {ConditionError(FailedCondition::kModified, "again"), "modified: again"},
      {ConditionError(FailedCondition::kNotFound, "gone"), "notfound: gone"},
      {{Errc::kTimeout, "busy", Effect::kNone}, "timeout: busy; nothing was written"},
      {{Errc::kStorage, "modified: a file"}, "modified: a file"}};
  for (const auto& [error, text] : cases) {
    EXPECT_EQ(FullText(error), text);
    const Error received = ParseResponse(*EncodeFailure(error)).error();
    EXPECT_EQ(received, error) << text;
    EXPECT_EQ(received.detail.type(), error.detail.type()) << text;
    EXPECT_EQ(TermOf(received), TermOf(error));
  }
  EXPECT_EQ(ErrorOfText(Errc::kNotFound, "No bucket-type named 'it's'").As<UnknownBucketType>()->name, "it's");
}

TEST(ErrorText, MalformedTermsStayInTheMessage) {
  for (const char* text :
       {"", "{", "{w_val_unsatisfied,2,1", "{w_val_unsatisfied,2}", "{w_val_unsatisfied,x,1}", "{w_val_unsatisfied,,}",
        "w_val_unsatisfied,2,1}", "{w_val_unsatisfied,2,99999999999}", "{w_val_unsatisfied,-2,1}", "{n_val_violation,}",
        "{n_val_violation,x}", "{n_val_violation,3"}) {
    const Error error = ErrorOfText(Errc::kQuorumUnmet, text);
    EXPECT_FALSE(error.detail.has_value()) << text;
    EXPECT_EQ(error.message, text);
  }
}

}  // namespace
}  // namespace dynamo

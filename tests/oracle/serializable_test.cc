#include "tests/oracle/serializable.h"

#include <gtest/gtest.h>

namespace dynamo::oracle {
namespace {

KeysTransaction WriteOfBoth(uint64_t begun, uint64_t ended, Outcome outcome = Outcome::kOk) {
  return {"MSET", begun, ended, outcome, {}, {{0, 1}, {1, 2}}};
}

KeysTransaction ReadOfKeys(uint64_t begun, uint64_t ended, KeysTransaction::Values read) {
  return {"MGET", begun, ended, Outcome::kOk, std::move(read), {}};
}

TEST(StrictlySerializable, TakesAReadBeforeOrAfterAWriteThatItOverlaps) {
  EXPECT_EQ(CheckStrictlySerializable(
                {WriteOfBoth(1, 9), ReadOfKeys(2, 3, {{0, 0}, {1, 0}}), ReadOfKeys(4, 5, {{0, 1}, {1, 2}})}),
            "");
}

TEST(StrictlySerializable, FindsAReadOfHalfAWrite) {
  EXPECT_NE(CheckStrictlySerializable({WriteOfBoth(1, 9), ReadOfKeys(2, 3, {{0, 1}, {1, 0}})}), "");
}

TEST(StrictlySerializable, FindsAWriteThatGoesBack) {
  EXPECT_NE(CheckStrictlySerializable({WriteOfBoth(1, 9), ReadOfKeys(2, 3, {{0, 1}}), ReadOfKeys(4, 5, {{1, 0}})}), "");
}

TEST(StrictlySerializable, FindsAnAcknowledgedWriteThatIsMissing) {
  EXPECT_NE(CheckStrictlySerializable({WriteOfBoth(1, 2), ReadOfKeys(3, 4, {{0, 0}})}), "");
}

TEST(StrictlySerializable, FindsALostUpdate) {
  EXPECT_NE(CheckStrictlySerializable(
                {{"MULTI", 1, 3, Outcome::kOk, {{0, 0}}, {{0, 1}}}, {"MULTI", 2, 4, Outcome::kOk, {{0, 0}}, {{0, 2}}}}),
            "");
}

TEST(StrictlySerializable, LetsAWriteWithoutAnOutcomeRunLateOrNever) {
  const KeysTransaction unknown = WriteOfBoth(1, 2, Outcome::kUnknown), before = ReadOfKeys(3, 4, {{0, 0}});
  EXPECT_EQ(CheckStrictlySerializable({unknown, before}), "");
  EXPECT_EQ(CheckStrictlySerializable({unknown, before, ReadOfKeys(5, 6, {{0, 1}, {1, 2}})}), "");
  EXPECT_NE(CheckStrictlySerializable({unknown, ReadOfKeys(5, 6, {{0, 1}, {1, 0}})}), "");
}

TEST(StrictlySerializable, FindsARefusedWriteThatTookEffect) {
  EXPECT_NE(CheckStrictlySerializable({WriteOfBoth(1, 2, Outcome::kFailed), ReadOfKeys(3, 4, {{0, 1}})}), "");
}

}  // namespace
}  // namespace dynamo::oracle

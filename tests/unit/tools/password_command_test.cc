#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <vector>

#include "common/users/password.h"
#include "tests/unit/tools/scripted_node.h"
#include "tools/dynamoctl/commands.h"

namespace dynamo::ctl {
namespace {

using ::testing::HasSubstr;

TEST(HashPassword, PrintsAValidHashOfTheFirstLine) {
  std::istringstream in("open sesame\nmore\n");
  std::ostringstream out, err;
  ASSERT_EQ(ctl::Run({"hash-password", "--iterations", "1000"}, in, out, err), 0) << err.str();
  std::string line = out.str();
  ASSERT_EQ(line.back(), '\n');
  line.pop_back();
  const auto hash = ParsePasswordHash(line);
  ASSERT_TRUE(hash) << hash.error().message;
  EXPECT_EQ(hash->iterations, 1000u);
  EXPECT_TRUE(IsPassword(*hash, "open sesame"));
}

TEST(HashPassword, SkipsAByteOrderMarkAndACarriageReturn) {
  const Outcome hashed = Ctl({"hash-password", "--iterations", "1000"}, "\ufeffopen sesame\r\n");
  ASSERT_EQ(hashed.code, 0) << hashed.err;
  const auto hash = ParsePasswordHash(hashed.out.substr(0, hashed.out.size() - 1));
  ASSERT_TRUE(hash);
  EXPECT_TRUE(IsPassword(*hash, "open sesame"));
}

TEST(HashPassword, RefusesOtherEncodingsThanUtf8) {
  const Outcome windows = Ctl({"hash-password"}, "gr\xfcn\n");
  EXPECT_EQ(windows.code, 2);
  EXPECT_THAT(windows.err, HasSubstr("not UTF-8"));
  EXPECT_THAT(Ctl({"hash-password"}, std::string("\xff\xfeo\0k\0", 6)).err, HasSubstr("is UTF-16"));
}

TEST(HashPassword, RejectsAnEmptyPassword) {
  std::istringstream in("\n");
  std::ostringstream out, err;
  EXPECT_EQ(ctl::Run({"hash-password"}, in, out, err), 2);
  EXPECT_THAT(err.str(), HasSubstr("no password"));
  EXPECT_EQ(out.str(), "");
}

}  // namespace
}  // namespace dynamo::ctl

#include "node/service/membership/cluster_view.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace dynamo {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class CheckMembersSpeakTest : public ::testing::Test {
 protected:
  CheckMembersSpeakTest() {
    ClusterSpec spec;
    spec.cluster = ClusterId{{1, 1}};
    spec.context_secret = Bytes(32, 's');
    for (uint64_t id = 1; id <= 3; ++id) {
      Member member;
      member.id = NodeId{id};
      member.name = "node-" + std::to_string(id);
      spec.members.push_back(member);
    }
    topology_ = CreateTopology(spec).value();
    for (uint64_t id = 1; id <= 4; ++id) SetRelease(id, id == 4 ? 1 : 2, "1.4");
  }

  void SetRelease(uint64_t id, uint32_t protocol_version, const std::string& release) {
    NodeInfo& info = view_.nodes[NodeId{id}];
    info.protocol_version = protocol_version;
    info.software_version = release;
  }

  Status Check(uint32_t version = 2) {
    view_.topology = std::make_shared<Topology>(topology_);
    return CheckMembersSupport(view_, version, "allow_mult");
  }

  Topology topology_;
  ClusterView view_;
};

TEST_F(CheckMembersSpeakTest, HoldsWhateverNonMembersSpeak) { EXPECT_TRUE(Check().has_value()); }

TEST_F(CheckMembersSpeakTest, NamesOlderAndUnknownMembers) {
  SetRelease(2, 1, "1.3");
  view_.nodes.erase(NodeId{3});
  const Status checked = Check();
  ASSERT_FALSE(checked.has_value());
  EXPECT_EQ(checked.error().code, Errc::kConflict);
  EXPECT_THAT(checked.error().message, AllOf(HasSubstr("allow_mult"), HasSubstr("node-2 (release 1.3)"),
                                             HasSubstr("node-3 (an unknown release)"), Not(HasSubstr("node-1"))));
  EXPECT_TRUE(Check(1).error().message.find("node-2") == std::string::npos);
  EXPECT_TRUE(CheckMembersSupport(view_, 1, "Redis commands", UnknownRelease::kIgnored).has_value());
  EXPECT_FALSE(CheckMembersSupport(view_, 2, "Redis commands", UnknownRelease::kIgnored).has_value());
}

TEST_F(CheckMembersSpeakTest, RefusesANewcomerOfAnOlderRelease) {
  ASSERT_TRUE(Check().has_value());
  Member newcomer;
  newcomer.id = NodeId{4};
  newcomer.name = "newcomer";
  const Status checked = CheckSupport(view_, {newcomer}, 2, "allow_mult");
  ASSERT_FALSE(checked.has_value());
  EXPECT_THAT(checked.error().message, HasSubstr("newcomer (release 1.4)"));
}

TEST_F(CheckMembersSpeakTest, IgnoresRemovedMembers) {
  SetRelease(2, 1, "1.3");
  topology_.members[1].state = MemberState::kLeft;
  EXPECT_TRUE(Check().has_value());
}

TEST_F(CheckMembersSpeakTest, AllMembersMustReadTheFirstDataType) {
  SetRelease(2, 1, "1.3");
  ASSERT_FALSE(Check().has_value());
  Topology next = topology_;
  next.types["carts"] = {};
  EXPECT_TRUE(CheckMembersCanRead(view_, next).has_value());
  next.types["carts"].datatype = CrdtType::kSet;
  const Status checked = CheckMembersCanRead(view_, next);
  ASSERT_FALSE(checked.has_value());
  EXPECT_EQ(checked.error().code, Errc::kConflict);
  EXPECT_THAT(checked.error().message, AllOf(HasSubstr("counters or sets"), HasSubstr("node-2 (release 1.3)")));
  SetRelease(2, 2, "1.4");
  EXPECT_TRUE(CheckMembersCanRead(view_, next).has_value());
}

TEST_F(CheckMembersSpeakTest, NewMembersMustReadDataTypes) {
  topology_.types["carts"].datatype = CrdtType::kSet;
  ASSERT_TRUE(Check().has_value());
  Topology next = topology_;
  next.members.push_back(next.members.back());
  next.members.back().id = NodeId{4};
  next.members.back().name = "node-4";
  const Status checked = CheckMembersCanRead(view_, next);
  ASSERT_FALSE(checked.has_value());
  EXPECT_THAT(checked.error().message, HasSubstr("upgrade first: node-4 (release 1.4)"));
  SetRelease(4, 2, "1.4");
  SetRelease(2, 1, "1.3");
  EXPECT_TRUE(CheckMembersCanRead(view_, next).has_value()) << "a member that went back must not block others";
}

}  // namespace
}  // namespace dynamo

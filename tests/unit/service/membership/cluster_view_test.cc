#include "node/service/membership/cluster_view.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "node/protocol/protocol_versions.h"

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
}

TEST_F(CheckMembersSpeakTest, RefusesANewcomerThatIsTooOldAndNamesTheStep) {
  Member newcomer;
  newcomer.id = NodeId{4};
  newcomer.name = "newcomer";
  SetRelease(4, kProtocolVersions.oldest - 1, "0.2.0");
  const Status checked = CheckMayJoin(view_, {newcomer});
  ASSERT_FALSE(checked.has_value());
  EXPECT_EQ(checked.error().code, Errc::kConflict);
  EXPECT_THAT(checked.error().message, AllOf(HasSubstr("newcomer runs release 0.2.0"), HasSubstr(kUpgradeStep)));
  SetRelease(4, kProtocolVersions.oldest, "0.3.0");
  EXPECT_TRUE(CheckMayJoin(view_, {newcomer}).has_value());
}

TEST_F(CheckMembersSpeakTest, IgnoresRemovedMembers) {
  SetRelease(2, 1, "1.3");
  topology_.members[1].state = MemberState::kLeft;
  EXPECT_TRUE(Check().has_value());
}

}  // namespace
}  // namespace dynamo

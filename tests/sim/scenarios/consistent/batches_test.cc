// The owner's side of a batch with the parts of a wide read.
#include <gmock/gmock.h>

#include "node/service/consistent/group_batches.h"
#include "node/service/consistent/group_messages.h"
#include "node/service/consistent/sender.h"
#include "tests/sim/scenarios/consistent/consistent_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

TEST(GroupBatches, SlowOrLongPartDelaysNoOtherOne) {
  ConsistentCluster cluster;
  consistent::GroupBatches batches(&ShardOf(cluster, 0).context());
  peer::GroupVotes batch;
  batch.set_of_parts(true);
  peer::Request part;
  part.mutable_group()->mutable_call()->set_mode(peer::GroupCall::READ);
  for (int i = 0; i < 3; ++i) batch.add_requests(*EncodeRequest(part));
  std::vector<consistent::OnAnswer> waiting;
  std::vector<peer::GroupVoted> sent;
  batches.Unpack(
      batch, [&](const peer::GroupRequest&, consistent::OnAnswer answer) { waiting.push_back(std::move(answer)); },
      PeerReply<peer::GroupVoted>(
          [&](const SharedBytes& body) { sent.push_back(Must(ParseResponse(*body)).group_voted()); }));
  waiting.at(1)(consistent::AnswerWith(consistent::Reply("quick")));
  waiting.at(2)(consistent::AnswerWith(consistent::Reply(Bytes(3u << 20, 'x'))));
  cluster.RunFor(consistent::Sender::kSilenceMax - 100ms);
  ASSERT_EQ(sent.size(), 1u);
  EXPECT_EQ(sent[0].answers(0).verdict(), peer::GroupAnswer::FAILED);
  EXPECT_EQ(sent[0].answers(1).reply(), "quick");
  EXPECT_EQ(sent[0].answers(2).verdict(), peer::GroupAnswer::FAILED);
  waiting.at(0)(consistent::AnswerWith(consistent::Reply("late")));
  EXPECT_EQ(sent.size(), 1u);
}

}  // namespace
}  // namespace dynamo::sim

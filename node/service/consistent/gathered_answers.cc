#include "node/service/consistent/gathered_answers.h"

#include <utility>

#include "node/service/consistent/sender.h"

namespace dynamo::consistent {

struct GatheredAnswers::State {
  const ShardEnv* env = nullptr;
  std::function<void(peer::GroupVoted)> reply;
  int left = 0;
  Event replied;
  peer::GroupVoted voted = {};
  size_t bytes = 0;

  void SendReply() {
    left = 0;
    replied.Set();
    reply(std::move(voted));
  }
};

GatheredAnswers::GatheredAnswers(const ShardEnv* env, int count, std::function<void(peer::GroupVoted)> reply)
    : state_(std::make_shared<State>(env, std::move(reply), count, Event(*env->scope))) {
  for (int place = 0; place < count; ++place) state_->voted.add_answers()->set_verdict(peer::GroupAnswer::FAILED);
  if (count == 0) state_->SendReply();
}

void GatheredAnswers::Add(int place, Answer answer) const {
  constexpr size_t kReplyBytesMax = 2u << 20;
  State& state = *state_;
  if (state.left == 0) return;
  if (answer) state.bytes += answer->reply().size();
  if (answer && state.bytes <= kReplyBytesMax) *state.voted.mutable_answers(place) = *std::move(answer);
  if (--state.left == 0) state.SendReply();
}

void GatheredAnswers::DoNotWaitLong() const {
  if (state_->left > 0) state_->env->scope->Spawn(ReplyAtTheLatest(state_));
}

Async<> GatheredAnswers::ReplyAtTheLatest(std::shared_ptr<State> state) {
  Clock& clock = *state->env->clock;
  co_await WaitUntil(state->replied, clock, clock.Now() + Sender::kSilenceMax / 2);
  if (state->left > 0) state->SendReply();
}

}  // namespace dynamo::consistent

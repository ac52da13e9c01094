// Collects the answers of several groups for one reply.
#pragma once

#include <functional>
#include <memory>

#include "node/service/consistent/group_context.h"

namespace dynamo::consistent {

// Replies once all answers are there. An answer that is missing, an error or too long has the verdict FAILED. Copies
// share the answers.
class GatheredAnswers {
 public:
  // `env` outlives it.
  GatheredAnswers(const ShardEnv* env, int count, std::function<void(peer::GroupVoted)> reply);

  void Add(int place, Answer answer) const;
  // Replies in time without the slowest groups, which would make the senders of all other reads depose their leaders.
  void DoNotWaitLong() const;

 private:
  struct State;
  static Async<> ReplyAtTheLatest(std::shared_ptr<State> state);

  std::shared_ptr<State> state_;
};

}  // namespace dynamo::consistent

#include "node/service/values/redis/transaction_queue.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "node/core/redis/consistent/transaction_plan.h"
#include "node/core/redis/key_name.h"
#include "node/env/async/awaited.h"
#include "node/service/values/redis/commands_procedure.h"

namespace dynamo {
namespace {

constexpr size_t kWaitingTransactionsMax = 4096;
constexpr size_t kKeysOfABatchMax = 512, kWordBytesOfABatchMax = 256u << 10;

bool IsSelectCommand(const redis::Command& command) { return command.front() == "select"; }

// Reads lock only keys that keep changing, and pipelines give way.
bool WaitsForLocks(const CommandsRequest& request) {
  const auto only_reads = [](const redis::Command& command) {
    return IsSelectCommand(command) || (redis::IsRead(command) && !redis::NeedsSeveralValues(command));
  };
  return request.on_conflict == CommandsRequest::OnConflict::kWaits &&
         !std::ranges::all_of(request.commands, only_reads);
}

// A guard that fails would end the whole batch.
bool HasGuards(const CommandsRequest& request) {
  return std::ranges::any_of(request.commands, [](const auto& one) { return one.front() == redis::kUnchangedCommand; });
}

}  // namespace

struct TransactionQueue::Member {
  Member(Scope* scope, CommandsRequest given, TimePoint until)
      : request(std::move(given)),
        deadline(until),
        is_gathered(std::ranges::any_of(request.commands, redis::NeedsSeveralValues)),
        runs_alone(HasGuards(request)),
        reply(scope) {
    const uint64_t of_type = HashOf(request.key.type).low;
    for (const Bytes& name : request.named_keys) keys.push_back(HashOf(name, of_type).low);
    for (const redis::Command& command : request.commands) {
      for (const Bytes& word : command) word_bytes += word.size();
    }
  }

  bool MayJoin(const Batch& batch) const {
    const Member& first = *batch.front();
    // In a gathered transaction, the commands of the others would read their keys whole.
    if (runs_alone || first.runs_alone || is_gathered != first.is_gathered) return false;
    if (request.key.type != first.request.key.type) return false;
    if (request.protocol != first.request.protocol || request.denied != first.request.denied) return false;
    size_t all_keys = keys.size(), all_bytes = word_bytes;
    for (const MemberPtr& member : batch) {
      all_keys += member->keys.size();
      all_bytes += member->word_bytes;
    }
    return all_keys <= kKeysOfABatchMax && all_bytes <= kWordBytesOfABatchMax;
  }

  // The commands of each member follow a SELECT of its database.
  static CommandsRequest RequestOf(const Batch& batch) {
    const CommandsRequest& first = batch.front()->request;
    CommandsRequest all{.key = first.key, .commands = {}, .protocol = first.protocol, .options = first.options};
    all.denied = first.denied;
    all.seed = first.seed;
    for (const MemberPtr& member : batch) {
      const CommandsRequest& one = member->request;
      all.commands.push_back({"select", std::to_string(redis::DatabaseIn(one.key.type, one.key.bucket).value_or(0))});
      all.commands.insert(all.commands.end(), one.commands.begin(), one.commands.end());
      all.reply_bytes_max += one.reply_bytes_max;
    }
    return all;
  }

  static void HandOut(CommandsReply all, const Batch& batch) {
    auto next = std::make_move_iterator(all.replies.begin());
    for (const MemberPtr& member : batch) {
      const auto begin = next + 1;
      next = begin + std::ssize(member->request.commands);
      member->reply(CommandsReply{.replies = {begin, next},
                                  .copies = all.copies,
                                  .unknown = std::exchange(all.unknown, {}),
                                  .protocol = all.protocol,
                                  .value_bytes = all.value_bytes / batch.size()});
    }
  }

  enum class State : uint8_t { kWaiting, kRunning };

  CommandsRequest request;
  TimePoint deadline;
  bool is_gathered, runs_alone;
  Awaited<Result<CommandsReply>> reply;
  std::vector<uint64_t> keys;
  size_t word_bytes = 0;
  State state = State::kWaiting;
};

Async<Result<CommandsReply>> TransactionQueue::Run(CommandsRequest request, TimePoint deadline) {
  if (!WaitsForLocks(request)) co_return co_await run_(std::move(request), deadline);
  const auto member = std::make_shared<Member>(env_->scope, std::move(request), deadline);
  const bool waits = std::ranges::any_of(member->keys, [this](uint64_t key) { return members_of_key_.contains(key); });
  if (waits && waiting_.size() >= kWaitingTransactionsMax) co_return Fail(NeverAdmitted());
  for (const uint64_t key : member->keys) ++members_of_key_[key];
  if (!waits) {
    running_keys_.insert(member->keys.begin(), member->keys.end());
    co_await RunBatch({member});
    co_return member->reply.Take();
  }

  waiting_.push_back(member);
  // A batch has the earliest deadline of its members, so one without time would make all fail.
  const Duration time_to_run = (deadline - env_->clock->Now()) / 4;
  for (TimePoint until = deadline - time_to_run;; until += time_to_run) {
    if (co_await member->reply.WaitUntil(env_->clock, until)) co_return member->reply.Take();
    if (member->state == Member::State::kWaiting) break;
  }
  waiting_.remove(member);
  Forget(*member);
  co_return Fail(NeverAdmitted());
}

void TransactionQueue::StartBatches() {
  std::vector<Batch> batches;
  std::map<uint64_t, size_t> batch_of_key;
  std::set<uint64_t> reserved;  // For members that go on waiting, so that later ones do not starve them.
  // The place of a new batch is batches.size().
  const auto batch_for = [&](const Member& member) -> std::optional<size_t> {
    size_t place = batches.size();
    for (const uint64_t key : member.keys) {
      const auto begun = batch_of_key.find(key);
      if (begun == batch_of_key.end()) {
        if (running_keys_.contains(key) || reserved.contains(key)) return std::nullopt;
        continue;
      }
      if (place != batches.size() && place != begun->second) return std::nullopt;
      place = begun->second;
    }
    return place == batches.size() || member.MayJoin(batches[place]) ? std::optional(place) : std::nullopt;
  };
  for (const MemberPtr& member : waiting_) {
    const std::optional<size_t> place = batch_for(*member);
    if (!place) {
      reserved.insert(member->keys.begin(), member->keys.end());
      continue;
    }
    if (*place == batches.size()) batches.emplace_back();
    batches[*place].push_back(member);
    member->state = Member::State::kRunning;
    for (const uint64_t key : member->keys) batch_of_key.emplace(key, *place);
  }
  waiting_.remove_if([](const MemberPtr& member) { return member->state == Member::State::kRunning; });
  for (const auto& [key, place] : batch_of_key) running_keys_.insert(key);
  for (Batch& batch : batches) env_->scope->Spawn(RunBatch(std::move(batch)));
}

Async<> TransactionQueue::RunBatch(Batch batch) {
  const bool is_alone = batch.size() == 1;
  TimePoint deadline = batch.front()->deadline;
  for (const MemberPtr& member : batch) deadline = std::min(deadline, member->deadline);
  CommandsRequest request = is_alone ? std::move(batch.front()->request) : Member::RequestOf(batch);
  Result<CommandsReply> all = co_await run_(std::move(request), deadline);
  for (const MemberPtr& member : batch) {
    for (const uint64_t key : member->keys) running_keys_.erase(key);
  }

  const bool is_undone = all ? all->withheld_bytes != 0 : all.error().effect == Effect::kNone;
  if (is_undone && !is_alone) {
    // The cause may concern only one of them.
    for (const MemberPtr& member : batch) {
      member->runs_alone = true;
      member->state = Member::State::kWaiting;
    }
    waiting_.insert(waiting_.begin(), batch.begin(), batch.end());
    co_return StartBatches();
  }
  for (const MemberPtr& member : batch) Forget(*member);
  if (is_alone) {
    batch.front()->reply(std::move(all));
  } else if (all) {
    Member::HandOut(*std::move(all), batch);
  } else {
    for (const MemberPtr& member : batch) member->reply(all);
  }
  StartBatches();
}

void TransactionQueue::Forget(const Member& member) {
  for (const uint64_t key : member.keys) {
    if (--members_of_key_.at(key) == 0) members_of_key_.erase(key);
  }
}

}  // namespace dynamo

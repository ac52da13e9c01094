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
// Of the size of a batch.
constexpr size_t kDivisorAfterAFailure = 4;
constexpr size_t kKeysPerBatchMax = 512, kBatchWordBytesMax = 256u << 10, kBatchReplyBytesMax = 8u << 20;

bool IsSelectCommand(const redis::Command& command) { return command.front() == "select"; }

// Reads lock only keys that keep changing, and pipelines give way.
bool WaitsForLocks(const CommandsRequest& request) {
  const auto only_reads = [](const redis::Command& command) {
    return IsSelectCommand(command) || (redis::IsRead(command) && !redis::NeedsSeveralValues(command));
  };
  return request.on_conflict == CommandsRequest::OnConflict::kWaits &&
         !std::ranges::all_of(request.commands, only_reads);
}

// The commands of a request from `begin` to before `end`.
struct CommandRange {
  size_t begin = 0, end = 0;
  std::string database;  // At `begin`.
};

}  // namespace

struct TransactionQueue::Member {
  Member(Scope* scope, CommandsRequest given, TimePoint until)
      : request(std::move(given)),
        deadline(until),
        is_gathered(std::ranges::any_of(request.commands, redis::NeedsSeveralValues)),
        reply(scope) {
    // Keys in further databases count as those of the first one.
    const uint64_t of_database = HashOf(request.key.bucket, HashOf(request.key.type).low).low;
    for (const Bytes& name : request.named_keys) keys.push_back(HashOf(name, of_database).low);
    std::string database = std::to_string(redis::DatabaseIn(request.key.type, request.key.bucket).value_or(0));
    guards = {0, 0, database};
    others = {0, request.commands.size(), database};
    for (size_t place = 0; place < request.commands.size(); ++place) {
      const redis::Command& command = request.commands[place];
      for (const Bytes& word : command) word_bytes += word.size();
      if (IsSelectCommand(command)) database = command[1];
      if (command.front() != redis::kUnchangedCommand) continue;
      guarded_keys.insert(HashOf(redis::ObjectOf(0, command[1]).key, of_database).low);
      guards.end = others.begin = place + 1;
      others.database = database;
    }
  }

  bool MayJoin(const Batch& batch) const {
    const Member& first = *batch.front();
    // In a gathered transaction, the commands of the others would read their keys whole.
    if (is_gathered != first.is_gathered || request.key.type != first.request.key.type) return false;
    if (request.key.bucket != first.request.key.bucket) return false;
    if (request.protocol != first.request.protocol || request.denied != first.request.denied) return false;
    if (batch.size() >= std::min(batch_size_max, first.batch_size_max)) return false;
    size_t all_keys = keys.size(), all_words = word_bytes, all_replies = request.reply_bytes_max;
    for (const MemberPtr& member : batch) {
      all_keys += member->keys.size();
      all_words += member->word_bytes;
      all_replies += member->request.reply_bytes_max;
    }
    return all_keys <= kKeysPerBatchMax && all_words <= kBatchWordBytesMax && all_replies <= kBatchReplyBytesMax;
  }

  // The guards of all members come first. Each range follows a SELECT.
  static CommandsRequest RequestOf(const Batch& batch) {
    const CommandsRequest& first = batch.front()->request;
    CommandsRequest all{.key = first.key, .commands = {}, .protocol = first.protocol, .options = first.options};
    all.denied = first.denied;
    all.seed = first.seed;
    for (const auto range_of : {&Member::guards, &Member::others}) {
      for (const MemberPtr& member : batch) {
        const CommandRange& range = *member.*range_of;
        all.commands.push_back({"select", range.database});
        for (size_t place = range.begin; place < range.end; ++place)
          all.commands.push_back(member->request.commands[place]);
      }
    }
    for (const MemberPtr& member : batch) all.reply_bytes_max += member->request.reply_bytes_max;
    return all;
  }

  static void HandOut(CommandsReply all, const Batch& batch) {
    auto next = std::make_move_iterator(all.replies.begin());
    std::vector<std::vector<redis::Reply>> replies(batch.size());
    for (const auto range_of : {&Member::guards, &Member::others}) {
      for (size_t place = 0; place < batch.size(); ++place) {
        const CommandRange& range = *batch[place].*range_of;
        const auto begin = next + 1;
        next = begin + static_cast<ptrdiff_t>(range.end - range.begin);
        replies[place].insert(replies[place].end(), begin, next);
      }
    }
    for (size_t place = 0; place < batch.size(); ++place) {
      batch[place]->reply(CommandsReply{.replies = std::move(replies[place]),
                                        .copies = all.copies,
                                        .unknown = std::exchange(all.unknown, {}),
                                        .protocol = all.protocol,
                                        .value_bytes = all.value_bytes / batch.size()});
    }
  }

  // Whose replies are long is not known, so each member gets room for its share, and asks again.
  static void HandOutWithheld(size_t bytes, const Batch& batch) {
    for (const MemberPtr& member : batch) {
      const size_t share = std::max(bytes / batch.size(), member->request.reply_bytes_max) + 1;
      member->reply(CommandsReply{.replies = {}, .withheld_bytes = share});
    }
  }

  enum class State : uint8_t { kWaiting, kRunning };

  CommandsRequest request;
  TimePoint deadline;
  bool is_gathered;
  Awaited<Result<CommandsReply>> reply;
  std::vector<uint64_t> keys;
  std::set<uint64_t> guarded_keys;
  CommandRange guards, others;
  size_t word_bytes = 0;
  size_t batch_size_max = SIZE_MAX;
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
      // Its guard would be checked before the commands of an earlier member.
      if (member.guarded_keys.contains(key)) return std::nullopt;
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

  // After a failed guard all replies are null, even that to the first SELECT.
  const bool fails_guard = all && !all->replies.empty() && all->replies.front() != redis::Reply::Ok();
  if (!is_alone && (fails_guard || (!all && all.error().effect == Effect::kNone))) {
    // The cause may concern only one of them.
    for (const MemberPtr& member : batch) {
      if (!fails_guard || !member->guarded_keys.empty()) member->batch_size_max = batch.size() / kDivisorAfterAFailure;
      member->state = Member::State::kWaiting;
    }
    waiting_.insert(waiting_.begin(), batch.begin(), batch.end());
    co_return StartBatches();
  }
  for (const MemberPtr& member : batch) Forget(*member);
  if (is_alone) {
    batch.front()->reply(std::move(all));
  } else if (all && all->withheld_bytes != 0) {
    Member::HandOutWithheld(all->withheld_bytes, batch);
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

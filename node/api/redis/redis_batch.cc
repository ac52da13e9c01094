#include "node/api/redis/redis_batch.h"

#include <algorithm>
#include <iterator>
#include <span>

#include "node/env/async/task_group.h"

namespace dynamo {
namespace {

// The size of a value is known only when it has been read. So few keys are read at first, and more while their values
// are small.
constexpr size_t kKeysAtFirst = 2, kKeysAtOnce = 128, kValueBytesAtOnce = 4u << 20;
// Beyond it each connection runs one key at a time, so that together they stay far below requests-in-flight-max.
constexpr size_t kKeysPerShard = 512;
// A short reply can come from a large value. The keys that run together must end well within their timeout.
constexpr size_t kSlowKeysAtOnce = 16;

size_t WidthWithin(const RedisShard& shard, size_t width) {
  return std::clamp<size_t>(kKeysPerShard - std::min(shard.keys_at_once, kKeysPerShard), 1, width);
}

}  // namespace

void RedisBatch::Add(RedisRequest* request) {
  using Keys = redis::CommandType::Keys;
  requests_.push_back({request});
  redis::Command& words = request->words;
  const Keys keys = request->type->keys;
  if (keys == Keys::kFirst || keys == Keys::kCounted) {
    // Only a script needs the name of its key.
    std::string key = keys == Keys::kFirst ? std::exchange(words[1], {}) : words[1];
    return AddPart(std::move(key), std::move(words));
  }
  keys_left_ = request->keys;
  AddMoreKeys();
}

void RedisBatch::AddMoreKeys() {
  constexpr size_t kKeysAtATime = 4096;
  RedisRequest& request = *requests_.back().request;
  const std::span some = keys_left_.first(std::min(keys_left_.size(), kKeysAtATime));
  keys_left_ = keys_left_.subspan(some.size());
  for (const size_t at : some) {
    redis::Command one{request.words[0], ""};
    if (request.type->keys == redis::CommandType::Keys::kPairs) one.push_back(std::move(request.words[at + 1]));
    AddPart(std::move(request.words[at]), std::move(one));
  }
}

void RedisBatch::AddPart(std::string key, redis::Command command) {
  QueuedRequest& added = requests_.back();
  const redis::CommandType& type = *added.request->type;
  const auto [found, is_new] = group_of_.try_emplace({added.request->database, std::move(key)}, groups_.size());
  if (is_new) groups_.push_back({found->first});
  Group& group = groups_[found->second];
  // SUNION and its like need each set once. Only the first one has a meaning of its own, in SDIFF.
  if (type.needs == redis::CommandType::Needs::kAll && !added.parts.empty() && group.last == requests_.size()) {
    const KeyCommand& first = added.parts.front();
    if (first.group != found->second || first.at + 1 < group.count) return;
  }
  group.writes |= type.writes();
  group.has_script |= type.Is(redis::SessionCommand::kEval);
  const bool returns_value = redis::MayReturnValue(type, command);
  group.repeats |= type.Has(redis::CommandType::kRepeats) || (returns_value && group.returns_values);
  group.returns_values |= returns_value;
  if (is_new) group.first = requests_.size();
  group.last = requests_.size();
  if (type.writes()) group.last_write = requests_.size();
  if (returns_value && !group.writes && added.request->keys.size() > 1) group.shared_read = group.count;
  added.parts.push_back({found->second, group.count++});
  group.commands.push_back(std::move(command));
}

bool RedisBatch::IsPlain(const RedisRequest& request) const {
  if (request.reply || client_->watched) return false;
  const redis::CommandType& type = *request.type;
  return type.keys == redis::CommandType::Keys::kFirst && !type.of_session() &&
         !type.Has(redis::CommandType::kRepeats) && !(type.writes() && redis::MayReturnValue(type, request.words));
}

Async<> RedisBatch::RunPlain(RedisRequest* request) {
  Group group{
      .key = {request->database, std::exchange(request->words[1], {})}, .count = 1, .writes = request->type->writes()};
  group.commands.push_back(std::move(request->words));
  Take(&group, co_await client_->keys.Run(std::move(group.key), std::move(group.commands), client_->protocol));
  request->reply = std::move(group.replies.front());
}

Async<Result<CommandsReply>> RedisBatch::Send(Group* group) {
  const redis::Rights denied = group->has_script ? client_->DeniedIn(group->key.database) : 0;
  if (group->repeats || group->has_script || (group->writes && group->returns_values))
    return SendWithRoomForReplies(group, denied);
  return client_->holds.Run(group->key, std::move(group->commands), client_->protocol, denied);
}

// The reply to a write cannot be dropped, and its size is known only when the commands have run. So they take effect
// only if the reply fits, and otherwise run again once there is memory for it. Scripts and reads that repeat a value
// do the same, since their replies can be much longer than the value.
Async<Result<CommandsReply>> RedisBatch::SendWithRoomForReplies(Group* group, redis::Rights denied) {
  const std::vector<redis::Command> commands = std::move(group->commands);
  constexpr size_t kReadBytesBuiltAtOnce = 1u << 20;
  const size_t uncounted = group->writes ? BodyReservation::kUncountedBytesMax : kReadBytesBuiltAtOnce;
  for (;;) {
    Result<CommandsReply> reply =
        co_await client_->holds.Run(group->key, commands, client_->protocol, denied, group->reserved_bytes + uncounted);
    if (!reply || reply->withheld_bytes == 0) co_return reply;
    const Status room = client_->replies.Take(reply->withheld_bytes - group->reserved_bytes);
    if (!room) co_return Fail(room.error());
    group->reserved_bytes = reply->withheld_bytes;
  }
}

size_t RedisBatch::Take(Group* group, Result<CommandsReply> reply) {
  if (!reply) {
    group->failure = reply.error().code;
    group->Refuse((group->writes ? RedisErrorOf : RedisErrorOfRead)(reply.error()));
    return 0;
  }
  if (group->writes) client_->OnWrite(reply->copies);
  for (const std::string& name : reply->unknown) client_->shard->metrics.OnUnsupported(name);
  size_t bytes = 0;
  for (const redis::Reply& one : reply->replies) bytes += one.bytes();
  group->at_limit = reply->at_limit;
  group->replies = std::move(reply->replies);
  const Status room = client_->replies.Take(bytes - std::min(bytes, group->reserved_bytes));
  // Replies to writes are always sent, since the client must learn the result.
  if (!room && !group->writes) Take(group, Fail(room.error()));
  return bytes;
}

std::vector<RedisBatch::Group*> RedisBatch::GroupsInTheirOrder() {
  std::vector<Group*> left;
  for (Group& group : groups_) {
    if (group.replies.empty()) left.push_back(&group);
  }
  std::ranges::sort(left, {}, [](const Group* group) { return std::pair(group->last, group); });
  return left;
}

Async<bool> RedisBatch::TryKey(Group* group) {
  std::vector<redis::Command> reads{group->shared_read ? group->commands[*group->shared_read]
                                                       : redis::Command{"exists", ""}};
  // With no token this changes nothing, but takes the way of a write and needs its quorums.
  if (group->writes) reads.push_back({std::string(redis::kReleaseCommand), "", ""});
  // Only the size of the reply comes back.
  const auto read =
      co_await client_->holds.Run(group->key, std::move(reads), client_->protocol, /*denied=*/0, /*reply_bytes_max=*/1);
  Status may = read ? Status() : Fail(read.error());
  if (read && group->shared_read) {
    may = client_->replies.Take(read->withheld_bytes);
    if (may) group->reserved_bytes = read->withheld_bytes;
  }
  if (may) co_return true;
  const Errc code = may.error().code;
  const bool out_of_reach = code == Errc::kTimeout || code == Errc::kQuorumUnmet || code == Errc::kUnavailable;
  // A damaged key can be deleted although it cannot be read, and so can one on a full disk.
  if (code == Errc::kReadOnly || (!out_of_reach && !group->shared_read)) co_return true;
  // The other codes say that a write may take effect, and this step has written nothing.
  Error why = may.error().WithCode(out_of_reach && group->writes ? Errc::kUnavailable : code);
  why.effect = Effect::kUnstated;
  Take(group, Fail(std::move(why)));
  co_return false;
}

Async<std::optional<redis::Reply>> RedisBatch::TryKeysBeforehand(const WatchedKey* watched, RedisTimeAllowance* time) {
  const auto found = watched == nullptr ? group_of_.end() : group_of_.find(watched->key);
  const Group* const first = found == group_of_.end() ? nullptr : &groups_[found->second];
  // Of the steps that begin no later than the current one.
  size_t last_write = first == nullptr ? 0 : first->last_write;
  const std::vector<Group*> order = GroupsInTheirOrder();
  std::vector<Group*> doubtful;
  for (auto begin = order.begin(); begin != order.end();) {
    const auto end = std::ranges::upper_bound(begin, order.end(), (*begin)->last, {}, &Group::last);
    size_t with_these = last_write;
    for (const Group* group : std::ranges::subrange(begin, end)) with_these = std::max(with_these, group->last_write);
    if (end - begin > 1) last_write = with_these;
    for (; begin != end; ++begin) {
      Group* group = *begin;
      if ((group != first && group->first < last_write) || (group->shared_read && group->writes))
        doubtful.push_back(group);
    }
    last_write = with_these;
  }
  for (size_t begin = 0; begin < doubtful.size() && time->Admits(client_->env->clock->Now());) {
    std::vector<Async<bool>> tries;
    const size_t count = std::min(WidthWithin(*client_->shard, kSlowKeysAtOnce), doubtful.size() - begin);
    for (Group* group : std::span(doubtful).subspan(begin, count)) tries.push_back(TryKey(group));
    client_->shard->keys_at_once += count;
    co_await AwaitAll(client_->env->scope, std::move(tries));
    client_->shard->keys_at_once -= count;
    for (const size_t end = begin + count; begin < end; ++begin) {
      if (doubtful[begin]->failure) co_return doubtful[begin]->replies.front();
    }
    co_await client_->env->scope->Yield();
  }
  co_return std::nullopt;
}

Async<std::optional<redis::Reply>> RedisBatch::RunUnlessChanged(WatchedKey watched) {
  Group untouched{watched.key};
  const auto found = group_of_.find(watched.key);
  Group* group = found == group_of_.end() ? &untouched : &groups_[found->second];
  group->commands.insert(group->commands.begin(),
                         {std::string(redis::kUnchangedCommand), "", std::move(watched.version)});
  Result<CommandsReply> reply = co_await Send(group);
  if (!reply) co_return RedisErrorOf(reply.error());
  if (reply->replies.front() != redis::Reply::Ok()) co_return redis::Reply::NullArray();
  reply->replies.erase(reply->replies.begin());
  Take(group, std::move(reply));
  co_return std::nullopt;
}

Async<size_t> RedisBatch::RunGroup(Group* group) {
  // WATCH may have seen a write that is still on its way to the replicas that answer this read. The check of EXEC
  // would then pass although the client has read an older value.
  std::optional<WatchedKey>& watched = client_->watched;
  const bool reads_watched = watched && !group->writes && watched->key == group->key;
  if (reads_watched) group->commands.insert(group->commands.begin(), {std::string(redis::kVersionCommand), ""});
  Result<CommandsReply> reply = co_await Send(group);
  if (reads_watched && reply) {
    if (reply->replies.front().text() != watched->version) watched->version.clear();
    reply->replies.erase(reply->replies.begin());
  }
  co_return Take(group, std::move(reply));
}

Async<> RedisBatch::RunAtOnce(std::vector<Group*> groups, RedisTimeAllowance* time) {
  // Large values may follow small ones.
  constexpr size_t kValuesAtOnce = 32;
  constexpr Duration kTimeOfARound = std::chrono::seconds(1);
  const Clock& clock = *client_->env->clock;
  const bool values = groups.front()->returns_values;
  const size_t widest = values ? kValuesAtOnce : kKeysAtOnce;
  size_t width = values ? kKeysAtFirst : kSlowKeysAtOnce, largest = 1;
  for (size_t next = 0; next < groups.size();) {
    std::vector<Async<size_t>> work;
    size_t& of_shard = client_->shard->keys_at_once;
    width = WidthWithin(*client_->shard, width);
    // A key that is named twice returns its value twice.
    for (size_t commands = 0; next < groups.size() && commands < width; ++next) {
      Group* group = groups[next];
      if (const auto& refusal = client_->replies.refusal(); refusal && group->returns_values) {
        group->Refuse(RedisErrorOf(*refusal));
        // The commands may fit alone.
        group->failure = Errc::kOverloaded;
        continue;
      }
      commands += group->count;
      work.push_back(RunGroup(group));
    }
    const TimePoint began = next < groups.size() ? clock.Now() : TimePoint();
    std::vector<size_t> done;
    if (work.size() == 1) done.push_back(co_await std::move(work.front()));
    if (const size_t count = work.size(); count > 1) {
      of_shard += count;
      done = co_await AwaitAll(client_->env->scope, std::move(work));
      of_shard -= count;
    }
    if (next == groups.size()) break;
    if (!time->Admits(clock.Now(), std::ssize(done))) {
      for (Group* group : std::span(groups).subspan(next)) group->Refuse(RedisTimeAllowance::Refusal());
      break;
    }
    for (const size_t bytes : done) largest = std::max(largest, bytes);
    const size_t in_time = width * kTimeOfARound / std::max(clock.Now() - began, TimePoint::duration(1));
    width = std::clamp<size_t>(kValueBytesAtOnce / largest, 1,
                               std::min({widest, 8 * width, std::max(kSlowKeysAtOnce, in_time)}));
    co_await client_->env->scope->Yield();
  }
}

redis::Reply RedisBatch::ReplyTo(const QueuedRequest& added) {
  const redis::CommandType& type = *added.request->type;
  const auto take = [this](const KeyCommand& part) {
    Group& group = groups_[part.group];
    return group.refused ? group.replies.front() : std::move(group.replies[part.at]);
  };
  if (added.parts.size() == 1 && type.combine == nullptr) return take(added.parts.front());
  std::vector<redis::Reply> replies;
  replies.reserve(added.parts.size());
  for (const KeyCommand& part : added.parts) {
    // One command can name a key a million times.
    Group& group = groups_[part.group];
    if (!group.refused || std::exchange(group.refusal_shown_to, added.request) != added.request)
      replies.push_back(take(part));
  }
  // The first error is the reply, and should name the cause.
  if (replies.front() == redis::NotRun()) {
    const auto cause =
        std::ranges::find_if(replies, [](const redis::Reply& one) { return one.is_error() && one != redis::NotRun(); });
    if (cause != replies.end()) replies.front() = *cause;
  }
  const auto shown = std::ranges::find_if(replies, &redis::Reply::is_error);
  const bool in_part =
      type.writes() && shown != replies.end() && std::ranges::any_of(replies, [&](const redis::Reply& one) {
        return one != *shown && one != redis::NotRun() && !ChangedNothing(one);
      });
  redis::Reply reply = redis::Combine(type, std::move(replies));
  return in_part ? AfterPartialEffect(reply, "some of the keys may have changed") : std::move(reply);
}

Async<> RedisBatch::Run(RedisTimeAllowance* time, bool* failed) {
  const auto stops_writes = [](const Group& group) { return group.failure || group.at_limit; };
  *failed |= std::ranges::any_of(groups_, stops_writes);
  const std::vector<Group*> left = GroupsInTheirOrder();
  for (auto begin = left.begin(); begin != left.end();) {
    const auto end = std::ranges::upper_bound(begin, left.end(), (*begin)->last, {}, &Group::last);
    const bool in_time = time->Admits(client_->env->clock->Now());
    std::vector<Group*> admitted;
    for (Group* group : std::ranges::subrange(begin, end)) {
      if (in_time && !(*failed && group->writes)) {
        admitted.push_back(group);
      } else {
        group->Refuse(in_time ? redis::NotRun() : RedisTimeAllowance::Refusal());
      }
    }
    if (!admitted.empty()) co_await RunAtOnce(std::move(admitted), time);
    for (; begin != end; ++begin) *failed |= stops_writes(**begin);
    // A step that is answered from memory does not suspend.
    if (begin != left.end()) co_await client_->env->scope->Yield();
  }
  for (const QueuedRequest& added : requests_) {
    added.request->reply = ReplyTo(added);
    added.request->step_too_large = groups_[added.parts.front().group].failure == Errc::kTooLarge;
  }
}

}  // namespace dynamo

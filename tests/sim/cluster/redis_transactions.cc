#include "tests/sim/cluster/redis_transactions.h"

#include <chrono>
#include <functional>
#include <map>
#include <numeric>
#include <utility>

#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "tests/sim/cluster/redis_connection.h"

namespace dynamo::sim {
namespace {

constexpr int kFirstTransactionClient = 7001;  // Above the clients of the other workloads.
constexpr int kTransactionClients = 6;
// The last keys are fields of a hash that is divided into parts, and grows.
constexpr size_t kStringKeys = 6, kTransactionKeys = 8, kFieldsAtFirst = 250;
constexpr char kDividedHash[] = "hash";
constexpr Duration kTransactionReplyMax = std::chrono::seconds(8);

// Returns the old values of its keys.
constexpr char kExchangeScript[] =
    "local old = {} for i, key in ipairs(KEYS) do old[i] = redis.call('getset', key, ARGV[i]) end return old";

std::string NameOfTransactionKey(size_t key) { return "key" + std::to_string(key); }

redis::Command ReadOfKey(size_t key) {
  if (key < kStringKeys) return {"get", NameOfTransactionKey(key)};
  return {"hget", kDividedHash, NameOfTransactionKey(key)};
}

redis::Command WriteOfKey(size_t key, uint64_t value) {
  if (key < kStringKeys) return {"set", NameOfTransactionKey(key), std::to_string(value)};
  return {"hset", kDividedHash, NameOfTransactionKey(key), std::to_string(value)};
}

// Two to four different ones.
std::vector<size_t> DrawKeysBelow(Rng& rng, size_t end) {
  std::vector<size_t> keys(end);
  std::iota(keys.begin(), keys.end(), 0);
  rng.Shuffle(&keys);
  keys.resize(2 + rng.Below(3));
  return keys;
}

// No client writes the largest number.
uint64_t NumberOfValue(redis::ReplyView value) {
  return value.kind == redis::ReplyKind::kNull ? 0 : IntegerIn<uint64_t>(value.text).value_or(UINT64_MAX);
}

}  // namespace

// One pipeline. The reply to its last command tells the outcome.
struct RedisTransactions::Request {
  oracle::KeysTransaction transaction;
  std::vector<redis::Command> commands = {{"select", std::to_string(redis::kFirstConsistentDatabase)}};
  std::map<size_t, size_t> read_by_command = {};  // The key, by the place of the command that returns its value.
  std::map<size_t, size_t> read_by_item = {};     // The same for the items of the last reply.

  void AddMget(const std::vector<size_t>& keys) {
    redis::Command& mget = commands.emplace_back(redis::Command{"mget"});
    for (const size_t key : keys) {
      read_by_item[mget.size() - 1] = key;
      mget.push_back(NameOfTransactionKey(key));
    }
  }
  void AddMset() {
    redis::Command& mset = commands.emplace_back(redis::Command{"mset"});
    for (const auto& [key, value] : transaction.written)
      mset.insert(mset.end(), {NameOfTransactionKey(key), std::to_string(value)});
  }
  void AddScript() {
    redis::Command& eval = commands.emplace_back(redis::Command{"eval", kExchangeScript});
    eval.push_back(std::to_string(transaction.written.size()));
    for (const auto& [key, value] : transaction.written) {
      read_by_item.emplace(read_by_item.size(), key);
      eval.push_back(NameOfTransactionKey(key));
    }
    for (const auto& [key, value] : transaction.written) eval.push_back(std::to_string(value));
  }
  void AddRead(size_t key) {
    read_by_command[commands.size()] = key;
    commands.push_back(ReadOfKey(key));
  }
  void AddWatchedReads(const std::vector<size_t>& keys) {
    redis::Command& watch = commands.emplace_back(redis::Command{"watch"});
    for (const size_t key : keys) watch.push_back(NameOfTransactionKey(key));
    for (const size_t key : keys) AddRead(key);
  }
  void AddMulti(const std::vector<size_t>& read_keys) {
    commands.push_back({"multi"});
    for (const size_t key : read_keys) {
      read_by_item.emplace(read_by_item.size(), key);
      commands.push_back(ReadOfKey(key));
    }
    for (const auto& [key, value] : transaction.written) {
      commands.push_back(WriteOfKey(key, value));
      if (key >= kStringKeys) commands.push_back({"hset", kDividedHash, std::to_string(value), "grown"});
    }
    commands.push_back({"exec"});
  }

  void TakeReplies(const std::vector<redis::Reply>& replies) {
    const redis::Reply& last = replies.back();
    transaction.outcome = last.kind() == redis::ReplyKind::kNullArray ? oracle::Outcome::kFailed : OutcomeOfReply(last);
    if (transaction.outcome != oracle::Outcome::kOk) return;
    for (const auto& [place, key] : read_by_command) {
      if (!replies[place].is_error()) transaction.read[key] = NumberOfValue(replies[place].view());
    }
    const std::vector<redis::ReplyView> items =
        last.view().has_items() ? last.items() : std::vector<redis::ReplyView>();
    for (const auto& [place, key] : read_by_item) transaction.read[key] = NumberOfValue(items.at(place));
    // A transaction of one key has the error of its step as its items.
    if (!items.empty() && items.front().is_error()) transaction.outcome = OutcomeOfReply(redis::Reply(items.front()));
  }
};

Status RedisTransactions::Create() {
  if (!plan_.redis) return {};
  const std::string name(redis::kConsistentBucketType);
  if (Status created = CreateType(cluster_, {name, {ConflictPolicy::kConsistent, plan_.n_val}}); !created)
    return created;
  Request fill{{"HSET"}};
  redis::Command& hset = fill.commands.emplace_back(redis::Command{"hset", kDividedHash});
  for (size_t field = 0; field < kFieldsAtFirst; ++field)
    hset.insert(hset.end(), {"f" + std::to_string(field), "first"});
  // The first script creates the type that stores the scripts, unless another workload has.
  fill.commands.push_back({"script", "load", kExchangeScript});
  if (cluster_->world().Await(cluster_->clients(), Send(/*node=*/0, Rng(0), std::move(fill)))) return {};
  return Fail(Errc::kUnavailable, "the hash of the transactions is not written");
}

void RedisTransactions::Start(Clients* clients) {
  if (plan_.redis)
    clients->Start(kFirstTransactionClient, kTransactionClients, plan_.think_max / 4,
                   std::bind_front(&RedisTransactions::Operate, this));
}

RedisTransactions::Request RedisTransactions::Draw(Rng& rng) {
  Request request;
  const auto writes = [&](const char* what, const std::vector<size_t>& keys) {
    request.transaction.what = what;
    for (const size_t key : keys) request.transaction.written[key] = ++values_;
  };
  const std::vector<size_t> strings = DrawKeysBelow(rng, kStringKeys), any = DrawKeysBelow(rng, kTransactionKeys);
  switch (rng.Below(10)) {
    case 0:
    case 1:
      writes("MSET", strings);
      request.AddMset();
      break;
    case 2:
    case 3:
      writes("MGET", {});
      request.AddMget(strings);
      break;
    case 4:
      writes("MULTI", any);
      request.AddMulti(any);
      break;
    case 5:
      writes("MULTI", rng.Chance(0.5) ? std::vector<size_t>() : DrawKeysBelow(rng, kTransactionKeys));
      request.AddMulti(any);
      break;
    case 6:
      writes("WATCH", any);
      request.AddWatchedReads(strings);
      request.AddMulti({});
      break;
    case 7:
      writes("EVAL", strings);
      request.AddScript();
      break;
    case 8:
      writes("GET", {});
      request.AddRead(any.front());
      break;
    default: writes("SET", {any.front()}); request.commands.push_back(WriteOfKey(any.front(), values_));
  }
  return request;
}

Async<> RedisTransactions::Operate(int /*id*/, Rng rng, std::string* changed) {
  *changed = redis::kConsistentBucketType;
  Request request = Draw(rng);
  const size_t node = rng.Below(cluster_->size());
  co_await Send(node, rng, std::move(request));
}

Async<bool> RedisTransactions::Send(size_t node, Rng rng, Request request) {
  oracle::KeysTransaction& transaction = request.transaction;
  transaction.begun = ++events_;
  RedisConnection connection(cluster_, node, rng);
  const Result<std::vector<redis::Reply>> replies = co_await connection.Send(request.commands, kTransactionReplyMax);
  transaction.ended = ++events_;
  if (replies) request.TakeReplies(*replies);
  if (!replies && replies.error().code == Errc::kUnavailable) transaction.outcome = oracle::Outcome::kFailed;

  const bool is_ok = transaction.outcome == oracle::Outcome::kOk;
  if (transaction.written.empty()) {
    ++(is_ok ? counts_.reads : counts_.reads_failed);
  } else if (transaction.outcome == oracle::Outcome::kUnknown) {
    ++counts_.writes_unknown;
  } else {
    ++(is_ok ? counts_.writes_ok : counts_.writes_failed);
  }
  history_.push_back(std::move(transaction));
  co_return is_ok;
}

// The last transaction also shows that no lock stays.
Async<std::vector<oracle::Violation>> RedisTransactions::Check() {
  constexpr size_t kAttempts = 30;
  const std::string type(redis::kConsistentBucketType);
  std::vector<oracle::Violation> violations;
  if (!plan_.redis) co_return violations;
  std::vector<size_t> all(kTransactionKeys);
  std::iota(all.begin(), all.end(), 0);
  bool is_answered = false;
  for (size_t attempt = 0; attempt < kAttempts && !is_answered; ++attempt) {
    Request last{{"the last MULTI"}};
    for (const size_t key : all) last.transaction.written[key] = ++values_;
    last.AddMulti(all);
    is_answered = co_await Send(attempt % cluster_->size(), Rng(attempt), std::move(last));
  }
  if (!is_answered) violations.push_back({"P15", type, "no transaction of all keys succeeds after the faults"});
  if (std::string why = oracle::CheckStrictlySerializable(history_); !why.empty())
    violations.push_back({"P31", type, std::move(why)});
  co_return violations;
}

}  // namespace dynamo::sim

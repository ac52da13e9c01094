#include "tests/sim/cluster/redis_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/resp_writer.h"
#include "node/core/values/key_text.h"
#include "node/core/version/hybrid_clock.h"
#include "tests/sim/cluster/redis_races.h"

namespace dynamo::sim {
namespace {

constexpr int kFirstRedisClient = 3001;  // Above those of the other workloads.
constexpr int kCommandTries = 20;
constexpr Duration kSendAgainAfter{200'000};
constexpr Duration kCalmTimeout = std::chrono::seconds(5);
// Until the owners that a write or a read repair did not wait for have it.
constexpr Duration kAllOwnersWithin = std::chrono::seconds(1);
constexpr int kKeysThatStay = 4;
// Only a wrong year reaches the end of a lease.
constexpr std::chrono::seconds kLeaseLasts = std::chrono::hours(24);

std::string Shown(const redis::Reply& reply) {
  Bytes written;
  redis::WriteResp(reply.view(), 2, &written);
  return Quoted(written.substr(0, 200));
}

// Stored scripts, and what the race has left.
std::vector<ObjectKey> KeysOfOtherDatabases(SimCluster* cluster) {
  std::set<Bytes> stored;
  for (size_t node = 0; node < cluster->size(); ++node) {
    for (const auto& entry : cluster->node(node).disk().applied(ColumnFamily::kObjects)) stored.insert(entry.first);
  }
  std::vector<ObjectKey> keys;
  for (const Bytes& storage_key : stored) {
    Result<ObjectKey> key = ParseStorageKey(storage_key);
    if (key && redis::DatabaseIn(key->type, key->bucket).value_or(0) != 0) keys.push_back(*std::move(key));
  }
  return keys;
}

}  // namespace

RedisWorkload::RedisWorkload(SimCluster* cluster, const Plan& plan, std::function<void(const std::string&)> say,
                             Report report)
    : cluster_(cluster), requests_(plan.workload), plan_(plan.redis), say_(std::move(say)), report_(std::move(report)) {
  if (plan_.clients == 0) return;
  for (const char* name : {"visits", "likes"}) counters_[name];
  for (const char* name : {"cart", "session", "tags", "flags"}) histories_[name];
}

Status RedisWorkload::CreateBucketType(SimCluster* cluster, const Plan& plan) {
  if (plan.redis.clients == 0) return {};
  return CreateType(cluster, {std::string(redis::kBucketType),
                              {.policy = ConflictPolicy::kSiblings, .n_val = cluster->config().n_val}});
}

std::vector<std::string> RedisWorkload::Names() const {
  std::set<std::string> names = leases_;
  names.insert(listed_.begin(), listed_.end());
  for (const auto& [name, counter] : counters_) names.insert(name);
  for (const auto& [name, history] : histories_) names.insert(name);
  for (const auto& [name, source] : sources_) names.insert(name);
  return {names.begin(), names.end()};
}

std::vector<ObjectKey> RedisWorkload::keys() const {
  std::vector<ObjectKey> keys = KeysOfOtherDatabases(cluster_);
  for (const std::string& name : Names()) keys.push_back(redis::ObjectOf(0, name));
  return keys;
}

void RedisWorkload::Prepare() {
  if (plan_.clients == 0) return;
  SimWorld& world = cluster_->world();
  Rng rng = world.MakeRng("before the faults");
  const uint64_t race = rng.Below(kRaces);
  if (const std::string wrong = RunRace(cluster_, static_cast<Race>(race)); !wrong.empty()) {
    report_({"P19", std::string(kRacedKey), fmt::format("race {}: {}", race, wrong)});
  }
  std::vector<redis::Command> commands;
  for (int i = 0; i < kKeysThatStay; ++i) {
    const std::string stays = fmt::format("stays{}", i), lease = fmt::format("lease{}", i);
    commands.push_back({"set", stays, "v"});
    commands.push_back({"set", lease, "v", "ex", std::to_string(kLeaseLasts.count())});
    present_.insert(stays);
    listed_.insert(stays);
    leases_.insert(lease);
  }
  WriteOptions everywhere;
  everywhere.w = everywhere.dw = QuorumValue::All();
  RedisConnection connection(cluster_, 0, rng.Fork(), everywhere);
  const auto replies = world.Await(cluster_->clients(), connection.Send(std::move(commands), kCalmTimeout));
  if (!replies || std::ranges::any_of(*replies, &redis::Reply::is_error)) {
    report_({"P15", "", "the Redis keys that stay are not stored"});
  }
}

void RedisWorkload::Start(Clients* clients) {
  clients_ = clients;
  clients->Start(kFirstRedisClient, plan_.clients, plan_.think_max, std::bind_front(&RedisWorkload::Operate, this));
}

// ---- Operations

Async<> RedisWorkload::Operate(int /*id*/, Rng rng, std::string* changed) {
  const auto topology = cluster_->NewestTopology();
  was_alone_ |= topology != nullptr && topology->MemberIds().size() == 1;
  const uint64_t draw = rng.Below(100);
  if (draw < 2) {
    const Status listed = co_await Scan(&rng, std::nullopt);
    ++(listed ? counts_.reads : counts_.reads_failed);
    co_return;
  }
  const size_t node = rng.Below(cluster_->size());
  Client client = Connect(&rng, node, DrawTimeout(requests_, rng));
  if (draw < 7) co_return co_await CountWatched(&rng, &client);
  if (draw < 12) co_return co_await HoldLock(&rng, &client);
  std::vector<Step> steps(static_cast<size_t>(draw < 27 ? rng.Between(2, 4) : 1));
  for (Step& step : steps) step = DrawStep(&rng);
  const redis::Command& first = steps.front().command;
  *changed = first[first[0] == "eval" ? 3 : 1];
  co_await Run(&client, std::move(steps), /*transaction=*/draw < 19);
}

RedisWorkload::Client RedisWorkload::Connect(Rng* rng, size_t node, Duration timeout) {
  return {node, timeout, RedisConnection(cluster_, node, rng->Fork(), WriteOptionsOf(requests_, timeout))};
}

Async<Result<std::vector<redis::Reply>>> RedisWorkload::Send(Client* client, std::vector<redis::Command> commands) {
  const TimePoint begun = cluster_->world().now();
  auto replies = co_await client->connection.Send(commands, client->timeout + kExtraWait);
  for (size_t i = 0; say_ && i < commands.size(); ++i) {
    std::string words;
    for (const Bytes& word : commands[i]) words += word.starts_with("vv") ? "" : word + " ";
    say_(fmt::format("redis {}at {}, {} ms: {}", words, client->node, (cluster_->world().now() - begun).count() / 1000,
                     replies ? Shown((*replies)[i]) : replies.error().message));
  }
  co_return replies;
}

Async<> RedisWorkload::Run(Client* client, std::vector<Step> steps, bool transaction) {
  std::vector<redis::Command> commands;
  if (transaction) commands.push_back({"multi"});
  for (Step& step : steps) commands.push_back(std::move(step.command));
  if (transaction) commands.push_back({"exec"});
  const TimePoint begun = cluster_->world().now();
  auto replies = co_await Send(client, std::move(commands));
  const auto same_for_all = [&](const redis::Reply& error) { replies = std::vector(steps.size(), error); };
  if (!replies) {
    same_for_all(redis::Reply::Error(replies.error().code == Errc::kUnavailable ? "TRYAGAIN not sent" : "ERR lost"));
  } else if (transaction) {
    const redis::Reply all = replies->back();
    same_for_all(all.is_error() ? all : redis::Reply::Error("TRYAGAIN the watched key has changed"));
    if (all.kind() == redis::ReplyKind::kArray) {
      replies->clear();
      for (const redis::ReplyView one : all.items()) replies->emplace_back(one);
    }
  }
  for (size_t i = 0; i < steps.size(); ++i) {
    const RedisCall call{OutcomeOfReply(replies->at(i)), begun, cluster_->world().now(), Slack()};
    steps[i].ended(call, replies->at(i));
    if (!steps[i].writes) {
      ++(call.acknowledged() ? counts_.reads : counts_.reads_failed);
    } else {
      ++(call.acknowledged() ? counts_.writes_ok : call.failed() ? counts_.writes_failed : counts_.writes_unknown);
    }
  }
}

// If EXEC replies null, none of the commands may have an effect.
Async<> RedisWorkload::CountWatched(Rng* rng, Client* client) {
  const auto watched = co_await Send(client, {{"watch", "visits"}, {"get", "visits"}});
  ++(watched ? counts_.reads : counts_.reads_failed);
  std::vector<Step> steps;
  steps.push_back(Count(rng));
  steps.push_back(DrawStep(rng));
  co_await Run(client, std::move(steps), /*transaction=*/true);
}

// Some holders never unlock.
Async<> RedisWorkload::HoldLock(Rng* rng, Client* client) {
  const std::string key = Passing("lock"), token = NewItem();
  co_await Run(client, {Lock(key, token)}, /*transaction=*/false);
  std::vector<Step> steps;
  steps.push_back(DrawStep(rng));
  if (rng->Chance(0.8)) steps.push_back(Unlock(rng, key, token));
  co_await Run(client, std::move(steps), /*transaction=*/false);
}

Async<Result<redis::Reply>> RedisWorkload::Insist(Rng* rng, std::optional<size_t> through, redis::Command command) {
  for (int tries = 1;; ++tries) {
    Client client = Connect(rng, through.value_or(rng->Below(cluster_->size())), kCalmTimeout);
    auto replies = co_await Send(&client, {command});
    if (replies && !replies->front().is_error()) co_return std::move(replies->front());
    if (tries == kCommandTries || (!through && clients_->stopping())) {
      co_return Fail(Errc::kUnavailable, replies ? replies->front().text() : replies.error().message);
    }
    Clock& clock = cluster_->client_clock();
    co_await SleepUntil(cluster_->clients(), clock, clock.Now() + kSendAgainAfter);
  }
}

Async<Status> RedisWorkload::Scan(Rng* rng, std::optional<size_t> through) {
  std::multiset<std::string> found;
  std::string cursor = "0";
  do {
    const auto page = co_await Insist(rng, through, {"scan", cursor});
    if (!page) co_return Fail(page.error());
    const std::vector<redis::ReplyView> parts = page->items();
    cursor = parts.at(0).text;
    for (redis::ReplyView names = parts.at(1); names.number > 0;) found.emplace(names.TakeItem().text);
  } while (cursor != "0");
  const std::vector<std::string> known = Names();
  for (const std::string& name : found) {
    if (found.count(name) > 1) report_({"P18", name, "SCAN has it twice"});
    if (!std::ranges::binary_search(known, name)) report_({"P18", name, "SCAN has it, though it was never written"});
  }
  // A node with a damaged disk lacks names until the other owners repair it.
  if (!through && cluster_->DisksHurt() > 0) co_return Status{};
  for (const std::string& name : listed_) {
    if (!found.contains(name)) report_({"P18", name, "SCAN lacks it, though it was there all the time"});
  }
  co_return Status{};
}

// Each restart can move a hybrid clock ahead, to its stored mark.
Duration RedisWorkload::Slack() const {
  Duration ahead{0}, behind{0}, marks = std::chrono::milliseconds(10);
  for (size_t i = 0; i < cluster_->size(); ++i) {
    SimNode& node = cluster_->node(i);
    const SimNode::ClockErrors errors = node.clock_errors();
    ahead = std::max(ahead, errors.ahead);
    behind = std::max(behind, errors.behind);
    marks += Duration(static_cast<int64_t>((node.starts() - 1) * HybridClock::kMarkAhead_us));
  }
  return ahead + behind + marks;
}

// ---- After all faults

Async<std::vector<std::string>> RedisWorkload::Check() {
  std::vector<std::string> failures;
  if (plan_.clients == 0) co_return failures;
  co_await RepairOwners(cluster_, keys());
  std::vector<size_t> members;
  for (size_t node = 0; node < cluster_->size(); ++node) {
    if (!cluster_->IsOut(node)) members.push_back(node);
  }
  Rng rng = cluster_->world().MakeRng("final commands");
  for (const ObjectKey& key : KeysOfOtherDatabases(cluster_)) {
    const auto read = co_await ReadOwners(cluster_, members.front(), key);
    if (!read) failures.push_back(fmt::format("{} cannot be read: {}", ToString(key), read.error().message));
  }
  std::map<std::string, redis::KeyState> states;
  for (const std::string& name : Names()) {
    const TimePoint begun = cluster_->world().now();
    const auto read = co_await ReadOwners(cluster_, members[rng.Below(members.size())], redis::ObjectOf(0, name));
    if (!read) {
      failures.push_back(fmt::format("{} cannot be read: {}", name, read.error().message));
      continue;
    }
    const redis::KeyState& state = states.try_emplace(name, read->object, /*now=*/0).first->second;
    CheckKey(name, state, {oracle::Outcome::kOk, begun, cluster_->world().now(), Slack()});
  }
  Clock& clock = cluster_->client_clock();
  co_await SleepUntil(cluster_->clients(), clock, clock.Now() + kAllOwnersWithin);
  for (const auto& [name, state] : states) {
    const auto history = histories_.find(sources_.contains(name) ? sources_.at(name) : name);
    if (history != histories_.end() && history->second.may_expire()) continue;
    if (state.exists()) listed_.insert(name);
    // Commands need a quorum of the owners themselves.
    if (DisksLost(*cluster_) == 0) co_await CheckReply(&rng, members[rng.Below(members.size())], name, state);
  }
  co_return failures;
}

// Nodes whose clocks agree with each other cannot know that they are wrong.
bool RedisWorkload::MayLoseLeases() const {
  int wrong = was_alone_ ? 1 : 0;
  for (size_t i = 0; i < cluster_->size(); ++i)
    wrong += cluster_->node(i).clock_errors().ahead > kLeaseLasts / 2 ? 1 : 0;
  return wrong > 1;
}

void RedisWorkload::CheckKey(const std::string& name, const redis::KeyState& state, const RedisCall& read) {
  std::set<std::string> items;
  if (state.exists() && state.kind() == redis::Kind::kString) items.insert(state.value());
  for (const auto& [field, value] : state.fields()) items.insert(field);
  bool stays = present_.contains(name) || (leases_.contains(name) && !MayLoseLeases());

  if (const auto counter = counters_.find(name); counter != counters_.end()) {
    const auto [acknowledged, possible] = counter->second;
    const int64_t count = state.exists() ? std::stoll(state.value()) : 0;
    if (count < acknowledged || count > possible) {
      report_({"P1", name, fmt::format("is {}; {} are acknowledged, and {} possible", count, acknowledged, possible)});
    }
  } else if (const auto history = histories_.find(name); history != histories_.end()) {
    for (oracle::Violation& found : history->second.Check(name, items, read)) report_(std::move(found));
  } else if (const auto source = sources_.find(name); source != sources_.end()) {
    const RedisHistory& of_source = histories_.at(source->second);
    stays = stays && !of_source.may_expire();
    for (const std::string& item : items) {
      if (!of_source.Knows(item)) report_({"P3", name, item + " was never written"});
    }
  }
  if (stays && !state.exists()) report_({"P1", name, "is lost"});
}

Async<> RedisWorkload::CheckReply(Rng* rng, size_t node, std::string name, redis::KeyState state) {
  redis::Command command{"get", name};
  redis::Reply expected = state.exists() ? redis::Reply::Bulk(state.value()) : redis::Reply::Null();
  if (state.field_count() > 0) {
    command.front() = state.kind() == redis::Kind::kHash ? "hlen" : "scard";
    expected = redis::Reply::Count(state.field_count());
  }
  const auto reply = co_await Insist(rng, node, std::move(command));
  if (reply && *reply == expected) co_return;
  report_({"P15", name,
           fmt::format("node {} replies {} instead of {}", node, reply ? Shown(*reply) : reply.error().message,
                       Shown(expected))});
}

Async<std::vector<std::string>> RedisWorkload::ScanAll() {
  std::vector<std::string> failures;
  if (plan_.clients == 0) co_return failures;
  Rng rng = cluster_->world().MakeRng("final scans");
  for (size_t node = 0; node < cluster_->size(); ++node) {
    if (cluster_->IsOut(node)) continue;
    const Status listed = co_await Scan(&rng, node);
    if (!listed) failures.push_back(fmt::format("node {} cannot SCAN: {}", node, listed.error().message));
  }
  co_return failures;
}

}  // namespace dynamo::sim

#include "tests/sim/cluster/redis_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "tests/unit/core/redis_testing.h"

namespace dynamo::sim {
namespace {

constexpr int kFirstRedisClient = 3001;  // Above those of the other workloads.
constexpr int kFinalReadTries = 20;
constexpr Duration kReadAgainAfter{200'000};
constexpr int64_t kFieldsMax = 30;  // Of one command.
constexpr std::string_view kLineEnd = "\r\n";

// Some are longer than others.
std::string ValueOf(const std::string& field) { return std::string(field.size() * field.back() % 100, 'v') + field; }

}  // namespace

RedisWorkload::RedisWorkload(SimCluster* cluster, const Plan& plan, std::function<void(const std::string&)> say)
    : cluster_(cluster), requests_(plan.workload), plan_(plan.redis), say_(std::move(say)) {
  if (plan_.clients == 0) return;
  for (const char* name : {"visits", "likes"}) counters_[name];
  for (const char* name : {"cart", "session"}) hashes_[name];
}

Status RedisWorkload::CreateBucketType(SimCluster* cluster, const Plan& plan) {
  if (plan.redis.clients == 0) return {};
  return CreateType(cluster, {std::string(redis::kBucketType),
                              {.policy = ConflictPolicy::kSiblings, .n_val = cluster->config().n_val}});
}

std::vector<ObjectKey> RedisWorkload::keys() const {
  std::vector<ObjectKey> keys;
  for (const auto& [name, counter] : counters_) keys.push_back(redis::ObjectOf(0, name));
  for (const auto& [name, hash] : hashes_) keys.push_back(redis::ObjectOf(0, name));
  return keys;
}

void RedisWorkload::Start(Clients* clients) {
  clients->Start(kFirstRedisClient, plan_.clients, plan_.think_max, std::bind_front(&RedisWorkload::Operate, this));
}

Async<> RedisWorkload::Operate(int /*id*/, Rng rng, std::string* changed) {
  const std::string counter = rng.Chance(0.5) ? "visits" : "likes", hash = rng.Chance(0.7) ? "cart" : "session";
  const uint64_t draw = rng.Below(100);
  *changed = ToString(redis::ObjectOf(0, draw < 30 ? counter : hash));
  if (draw < 30) co_return co_await Count(&rng, counter);
  if (draw < 65) co_return co_await Fill(&rng, hash);
  if (draw < 85) co_return co_await Empty(&rng, hash);
  co_await Read(&rng, hash);
}

Async<> RedisWorkload::Count(Rng* rng, std::string name) {
  const int64_t by = rng->Between(1, 9);
  const auto reply = co_await Send(rng, name, {"incrby", "", std::to_string(by)});
  EndWrite(reply);
  const bool unknown = !reply && oracle::OutcomeOf(reply.error().code) == oracle::Outcome::kUnknown;
  counters_[name].acknowledged += reply ? by : 0;
  counters_[name].possible += reply || unknown ? by : 0;
}

Async<> RedisWorkload::Fill(Rng* rng, std::string name) {
  redis::Command command{"hset", ""};
  std::set<std::string> fields;
  for (int64_t left = rng->Between(1, kFieldsMax); left > 0; --left) {
    const std::string field = fmt::format("f{}", ++fields_);
    fields.insert(field);
    command.insert(command.end(), {field, ValueOf(field)});
  }
  hashes_[name].possible.insert(fields.begin(), fields.end());
  const auto reply = co_await Send(rng, name, std::move(command));
  EndWrite(reply);
  if (reply) hashes_[name].present.merge(fields);
}

Async<> RedisWorkload::Empty(Rng* rng, std::string name) {
  Hash& hash = hashes_[name];
  redis::Command command{"hdel", ""};
  std::set<std::string> fields;
  const double part = rng->Chance(0.1) ? 0.9 : 0.1;
  for (const std::string& field : hash.present) {
    if (rng->Chance(part)) fields.insert(field);
  }
  if (fields.empty()) co_return;
  for (const std::string& field : fields) hash.present.erase(field);
  command.insert(command.end(), fields.begin(), fields.end());
  const auto reply = co_await Send(rng, name, std::move(command));
  EndWrite(reply);
  // Otherwise its node lacked some, and a removal takes only what it has seen.
  if (reply && reply->front() == fmt::format(":{}", fields.size())) hash.removed.merge(fields);
}

Async<> RedisWorkload::Read(Rng* rng, std::string name) {
  const Hash& hash = hashes_[name];
  if (hash.possible.empty()) co_return;
  auto field = hash.possible.begin();
  std::advance(field, rng->Below(hash.possible.size()));
  const std::string wanted = *field;
  const auto reply = co_await Send(rng, name, {"hget", "", wanted});
  ++(reply ? counts_.reads : counts_.reads_failed);
  if (!reply || reply->front() == "$-1" || reply->back() == ValueOf(wanted)) co_return;
  wrong_replies_.push_back({"P3", name, fmt::format("{} is {}", wanted, reply->back())});
}

void RedisWorkload::EndWrite(const Result<std::vector<std::string>>& reply) {
  const oracle::Outcome outcome = reply ? oracle::Outcome::kOk : oracle::OutcomeOf(reply.error().code);
  if (outcome == oracle::Outcome::kOk) ++counts_.writes_ok;
  if (outcome == oracle::Outcome::kFailed) ++counts_.writes_failed;
  if (outcome == oracle::Outcome::kUnknown) ++counts_.writes_unknown;
}

Async<Result<std::vector<std::string>>> RedisWorkload::Send(Rng* rng, std::string key, redis::Command command) {
  const Duration timeout = DrawTimeout(requests_, *rng);
  co_return co_await SendTo(rng->Below(cluster_->size()), std::move(key), std::move(command), timeout);
}

Async<Result<std::vector<std::string>>> RedisWorkload::SendTo(size_t node, std::string key, redis::Command command,
                                                              Duration timeout) {
  CommandsRequest request{redis::ObjectOf(0, key), {command}, 2, WriteOptionsOf(requests_, timeout)};
  const auto reply = co_await cluster_->Execute(node, std::move(request), timeout + kExtraWait);
  const std::string written = reply ? redis::RespOf(reply->replies) : "";
  if (say_) {
    say_(fmt::format("{} {} {} ({} words) at {}: {}", command[0], key, command.back(), command.size(), node,
                     reply ? Quoted(written.substr(0, 100)) : reply.error().message));
  }
  if (!reply) co_return Fail(reply.error());
  std::vector<std::string> lines;
  std::string_view left = written;
  for (size_t end = left.find(kLineEnd); end != std::string_view::npos; end = left.find(kLineEnd)) {
    lines.emplace_back(left.substr(0, end));
    left.remove_prefix(end + kLineEnd.size());
  }
  co_return lines;
}

// ---- After all faults

Async<std::vector<oracle::Violation>> RedisWorkload::Check() {
  std::vector<oracle::Violation> wrong = wrong_replies_;
  co_await RepairOwners(cluster_, keys());
  for (size_t node = 0; node < cluster_->size(); ++node) {
    if (cluster_->IsOut(node)) continue;
    for (const ObjectKey& key : keys()) {
      const std::string name(redis::KeyIn(key.key));
      const auto read = co_await ReadOwners(cluster_, node, key);
      if (!read) {
        wrong.push_back({"P15", name, read.error().message});
        continue;
      }
      const redis::KeyState state(read->object, /*now=*/0);
      const bool counts = counters_.contains(name);
      counts ? CheckCount(name, state, &wrong) : CheckFields(name, state, &wrong);
      // Commands need a quorum of the owners themselves.
      if (DisksLost(*cluster_) > 0) continue;
      const auto reply = co_await ReadAt(node, name, {counts ? "get" : "hlen", ""});
      const std::string length = fmt::format(":{}", state.fields().size());
      const std::string expected = !counts ? length : state.exists() ? state.value() : "$-1";
      const std::string replied = reply ? reply->back() : reply.error().message;
      if (replied != expected) {
        wrong.push_back({"P15", name, fmt::format("node {} replies {} instead of {}", node, replied, expected)});
      }
    }
  }
  co_return wrong;
}

void RedisWorkload::CheckCount(const std::string& name, const redis::KeyState& state,
                               std::vector<oracle::Violation>* wrong) const {
  const auto& [acknowledged, possible] = counters_.at(name);
  const int64_t count = state.exists() ? std::stoll(state.value()) : 0;
  if (acknowledged <= count && count <= possible) return;
  wrong->push_back(
      {"P1", name, fmt::format("is {}; {} are acknowledged, and {} possible", count, acknowledged, possible)});
}

void RedisWorkload::CheckFields(const std::string& name, const redis::KeyState& state,
                                std::vector<oracle::Violation>* wrong) const {
  const Hash& hash = hashes_.at(name);
  std::set<std::string> found;
  for (const auto& [field, value] : state.fields()) found.insert(field);
  const auto report = [&](const char* property, const char* what, const std::set<std::string>& fields) {
    if (!fields.empty()) {
      wrong->push_back(
          {property, name, fmt::format("{} {} fields, among them {}", what, fields.size(), *fields.begin())});
    }
  };
  std::set<std::string> lost, returned, invented;
  std::ranges::set_difference(hash.present, found, std::inserter(lost, lost.end()));
  std::ranges::set_intersection(hash.removed, found, std::inserter(returned, returned.end()));
  std::ranges::set_difference(found, hash.possible, std::inserter(invented, invented.end()));
  report("P1", "lost", lost);
  report("P5", "removed, and there again:", returned);
  report("P3", "invented", invented);
}

Async<Result<std::vector<std::string>>> RedisWorkload::ReadAt(size_t node, std::string key, redis::Command command) {
  for (int tries = 1;; ++tries) {
    auto lines = co_await SendTo(node, key, command, std::chrono::seconds(5));
    if (lines || tries == kFinalReadTries) co_return lines;
    const TimePoint again = cluster_->client_clock().Now() + kReadAgainAfter;
    co_await SleepUntil(cluster_->clients(), cluster_->client_clock(), again);
  }
}

}  // namespace dynamo::sim

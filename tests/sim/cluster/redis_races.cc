#include "tests/sim/cluster/redis_races.h"

#include <fmt/format.h>

#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "node/env/async/task_group.h"
#include "tests/sim/cluster/redis_connection.h"

namespace dynamo::sim {
namespace {

constexpr int kRacers = 4, kRoundsOfRacer = 4;
constexpr int kTriesOfRound = 1000;
constexpr Duration kRaceReplyMax = std::chrono::seconds(30);

class Racers {
 public:
  Racers(SimCluster* cluster, Race race) : cluster_(cluster), race_(race), rng_(cluster->world().MakeRng("race")) {
    for (size_t node = 0; node < cluster->size(); ++node) {
      if (!cluster->IsOut(node)) members_.push_back(node);
    }
  }

  Async<std::string> Run() {
    std::vector<Async<Status>> racers;
    racers.reserve(kRacers);
    for (int id = 0; id < kRacers; ++id) racers.push_back(RunOne(id));
    for (const Status& ended : co_await AwaitAll(&cluster_->clients(), std::move(racers))) {
      if (!ended) co_return ended.error().message;
    }
    const Status right = co_await Judge();
    co_return right ? "" : right.error().message;
  }

 private:
  using Replies = std::vector<redis::Reply>;

  // Any error reply is a failure.
  static Async<Result<Replies>> Ask(RedisConnection* connection, std::vector<redis::Command> commands) {
    Result<Replies> replies = co_await connection->Send(std::move(commands), kRaceReplyMax);
    if (!replies) co_return replies;
    for (const redis::Reply& reply : *replies) {
      if (reply.is_error()) co_return Fail(Errc::kUnavailable, reply.text());
    }
    co_return replies;
  }
  static Async<Result<Replies>> Select(RedisConnection* connection) {
    return Ask(connection, {{"select", std::to_string(kDatabaseOfRaces)}});
  }
  static std::string NumberAfter(const redis::Reply& read) {
    return std::to_string(read.text().empty() ? 1 : std::stoll(read.text()) + 1);
  }

  Async<Status> RunOne(int id) {
    RedisConnection connection(cluster_, members_[static_cast<size_t>(id) % members_.size()], rng_.Fork());
    if (const auto selected = co_await Select(&connection); !selected) co_return Fail(selected.error());
    for (int round = 0, tries = 0; round < kRoundsOfRacer; ++tries) {
      if (tries == kTriesOfRound * kRoundsOfRacer) co_return Fail(Errc::kTimeout, "a client never gets its turn");
      const Result<bool> done = co_await Try(&connection, id, fmt::format("{}.{}", id, round));
      if (!done) co_return Fail(done.error());
      round += *done ? 1 : 0;
    }
    co_return Status{};
  }

  // False: another client was first. `token` names the round.
  Async<Result<bool>> Try(RedisConnection* connection, int id, std::string token) {
    switch (race_) {
      case Race::kNumbers: return TakeNumber(connection);
      case Race::kWatchedScript:
      case Race::kWatchedAfterPing: return CountWatched(connection);
      case Race::kLockedPipeline:
      case Race::kLockedTransaction: return CountLocked(connection, std::move(token));
      case Race::kRename: break;
    }
    return id == 0 ? Rename(connection, std::move(token)) : AddMembers(connection, std::move(token));
  }

  Async<Result<bool>> TakeNumber(RedisConnection* connection) {
    const auto given = co_await Ask(connection, {{"incr", key_}});
    if (!given) co_return Fail(given.error());
    if (!numbers_.insert(given->front().number()).second) co_return Fail(Errc::kConflict, "a number is given twice");
    co_return true;
  }

  Async<Result<bool>> CountWatched(RedisConnection* connection) {
    const auto read = co_await Ask(connection, {{"watch", key_}, {"get", key_}});
    if (!read) co_return Fail(read.error());
    const std::string next = NumberAfter(read->back());
    std::vector<redis::Command> commands{{"multi"}, {"ping"}, {"set", key_, next}, {"exec"}};
    if (race_ == Race::kWatchedScript) {
      commands = {{"multi"}, {"eval", "return redis.call('set', KEYS[1], ARGV[1])", "1", key_, next}, {"exec"}};
    }
    const auto written = co_await Ask(connection, std::move(commands));
    if (!written) co_return Fail(written.error());
    co_return written->back().kind() == redis::ReplyKind::kArray;
  }

  Async<Result<bool>> CountLocked(RedisConnection* connection, std::string token) {
    const std::string lock(kRacedLock);
    const auto locked = co_await Ask(connection, {{"set", lock, token, "nx"}});
    if (!locked) co_return Fail(locked.error());
    if (locked->front() != redis::Reply::Ok()) {
      Clock& clock = cluster_->client_clock();
      co_await SleepUntil(cluster_->clients(), clock, clock.Now() + Duration(rng_.Between(0, 50'000)));
      co_return false;
    }
    const auto read = co_await Ask(connection, {{"get", key_}});
    if (!read) co_return Fail(read.error());
    std::vector<redis::Command> commands{{"set", key_, NumberAfter(read->front())}, {"del", lock}};
    if (race_ == Race::kLockedTransaction) {
      commands = {{"multi"}, commands.front(), {"eval", kUnlockScript, "1", lock, token}, {"exec"}};
    }
    const auto written = co_await Ask(connection, std::move(commands));
    if (!written) co_return Fail(written.error());
    co_return true;
  }

  // As many as are added while a RENAME runs.
  Async<Result<bool>> AddMembers(RedisConnection* connection, std::string token) {
    for (const char* part : {"a", "b", "c"}) {
      const auto added = co_await Ask(connection, {{"sadd", key_, token + part}});
      if (!added) co_return Fail(added.error());
      added_.insert(token + part);
    }
    co_return true;
  }

  Async<Result<bool>> Rename(RedisConnection* connection, std::string token) {
    sets_.push_back("taken" + token);
    const auto renamed = co_await Ask(connection, {{"sadd", key_, token}, {"rename", key_, sets_.back()}});
    if (!renamed) co_return Fail(renamed.error());
    added_.insert(token);
    co_return true;
  }

  Async<Status> Judge() {
    RedisConnection connection(cluster_, members_.back(), rng_.Fork());
    if (const auto selected = co_await Select(&connection); !selected) co_return Fail(selected.error());
    if (race_ != Race::kRename) {
      const auto read = co_await Ask(&connection, {{"get", key_}});
      if (!read) co_return Fail(read.error());
      if (read->front().text() == std::to_string(kRacers * kRoundsOfRacer)) co_return Status{};
      co_return Fail(Errc::kConflict, "updates are lost");
    }
    std::vector<redis::Command> reads;
    reads.reserve(sets_.size());
    for (const std::string& name : sets_) reads.push_back({"smembers", name});
    const auto sets = co_await Ask(&connection, std::move(reads));
    if (!sets) co_return Fail(sets.error());
    std::multiset<std::string> found;
    for (const redis::Reply& set : *sets) {
      for (const redis::ReplyView member : set.items()) found.emplace(member.text);
    }
    if (found == added_) co_return Status{};
    co_return Fail(Errc::kConflict, found.size() < added_.size() ? "members are lost" : "members are there twice");
  }

  SimCluster* cluster_;
  Race race_;
  Rng rng_;
  std::string key_{kRacedKey};
  std::vector<size_t> members_;
  std::set<int64_t> numbers_;
  std::multiset<std::string> added_;
  std::vector<std::string> sets_{key_};
};

}  // namespace

std::string RunRace(SimCluster* cluster, Race race) {
  Racers racers(cluster, race);
  return cluster->world().Await(cluster->clients(), racers.Run());
}

}  // namespace dynamo::sim

// One client of the Redis API, from the bytes that it sends to the bytes that it gets. It needs no socket.
//
// Commands take effect in their order. Short neighbours of one key are one step, as are all of one key in a
// transaction. In a consistent database, so are many neighbours of different keys. Neighbours that pass a limit
// together run in smaller steps instead.
#pragma once

#include <list>
#include <optional>
#include <string_view>
#include <vector>

#include "node/api/net/body_budget.h"
#include "node/api/redis/redis_client.h"
#include "node/api/redis/resp_reader.h"
#include "node/env/async/async.h"

namespace dynamo {

class RedisSession {
 public:
  // `env` and `shard` outlive this.
  RedisSession(const ApiEnv* env, RedisShard* shard, RedisPeer peer);

  // May be called at any time. Once the bytes that wait exceed the memory budget, all further ones are dropped: the
  // commands before them are answered, and an error ends the session.
  void Receive(std::string_view bytes);
  // Whether so many more bytes would be the first that count against the budget, and belong to a long word of a client
  // that may write.
  bool NeedsRoomFor(size_t next_bytes) const;
  // Then waits for room for the whole word, since many that arrive together would all get stuck halfway. Without room
  // the next bytes end the session.
  Async<> AwaitRoom(size_t next_bytes);
  // Runs some of the commands that have arrived, and returns their replies, which count against the memory budget until
  // the next call. Empty: it needs more bytes.
  Async<Bytes> Answer();

  // No further command is answered: the connection is to be closed.
  bool ended() const { return client_.ended; }
  bool authenticated() const { return client_.authenticated(); }
  // Nothing of a further command has arrived.
  bool idle() const { return reader_.empty() && postponed_.empty(); }
  // From WATCH on: ioredis does not notice that a new connection watches nothing.
  bool in_transaction() const { return transaction_ || client_.watched; }
  // It has a part of the budget that all clients share, for a transaction or a command that is still arriving.
  bool holds_memory() const { return held_bytes() > BodyReservation::kUncountedBytesMax; }
  size_t held_bytes() const { return room_.bytes(); }

 private:
  // Between MULTI and EXEC.
  struct Transaction {
    std::vector<RedisRequest> requests;
    size_t bytes = 0;
    int database = 0;  // After the SELECTs among them.
    bool aborted = false;
    std::optional<redis::Reply> refusal;  // There was no memory for it.

    void Abort() {
      requests = {};
      requests.shrink_to_fit();
      bytes = 0;
      aborted = true;
    }
  };

  // nullopt: none has arrived as a whole, or it is `interrupted` after many empty ones. One without words has the error
  // reply that ends the session.
  std::optional<RedisRequest> Next(bool* interrupted);
  // Neighbours in a pipeline.
  struct Step {
    std::vector<RedisRequest> requests;
    size_t word_bytes = 0;
    size_t other_keys = 0;  // So many requests are here only by Joins::kAnyKey.
  };
  // False: the request has to begin another step.
  bool Join(const RedisRequest& request, Step* step) const;
  bool MayJoinOtherKeys(const RedisRequest& request) const;
  // Runs the requests, and writes their replies; or postpones all, if they are to run in smaller steps.
  Async<> Run(Step step, Bytes* out);
  // These two give the requests their replies. False: they have postponed them instead. The second one also takes a
  // single request of any kind.
  Async<bool> RunOnOtherKeys(Step* step);
  Async<bool> RunOnOneKey(std::vector<RedisRequest>* requests);
  // They run next.
  void Postpone(std::vector<RedisRequest> requests, Joins joins);
  // The request uses the bucket type `redis`, which does not exist yet.
  bool NeedsNewType(const RedisRequest& request) const;
  // Gives the request the error reply if the creation fails.
  Async<> CreateTypeFor(RedisRequest* request);
  void Count(const RedisRequest& request, TimePoint began);
  // Counts what waits against the budget. False: there is no room for it.
  bool Reserve();
  // Counts a request that the reader has just given. Without room for its words it gets an error reply.
  void Admit(RedisRequest* request);
  // Gives the request the error reply if its user is above a limit. A transaction is admitted as a whole, by its EXEC.
  void CheckLimits(RedisRequest* request);
  // All commands that have arrived have their replies.
  void OnAllAnswered();
  redis::Reply NoRoom(std::string_view what) const;

  redis::Reply Queue(RedisRequest request);
  // For a known command that is not queued, and gets an error before it runs.
  void OnRefused(const RedisRequest& request);
  // MULTI, EXEC, DISCARD and RESET. nullopt: it is another command.
  Async<std::optional<redis::Reply>> Control(const redis::CommandType* type);
  Async<redis::Reply> Exec(Transaction transaction);

  RedisClient client_;
  RespReader reader_;
  BodyReservation room_;
  std::list<RedisRequest> postponed_;  // They come before what the reader has.
  size_t running_bytes_ = 0;           // Includes the postponed ones.
  size_t unsent_bytes_ = 0;            // Of the last replies, as far as the budget for replies does not count them.
  size_t awaited_bytes_ = 0;           // The room that the command that is arriving has waited for.
  std::optional<redis::Reply> overflow_;
  std::optional<Transaction> transaction_;
  // Within a pipeline of a user with limits, or since its WATCH.
  usage::ClientRequest::Follows follows_ = usage::ClientRequest::Follows::kNothing;
  TimePoint refusal_ends_;
  TimePoint joins_other_keys_from_ = TimePoint::min();
};

}  // namespace dynamo

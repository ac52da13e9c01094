// Splits the commands of a transaction into *pieces*, each of which one leader runs as one call, and joins the replies.
//
// Most commands work on each of their keys alone, so the pieces run them. If a command needs several values at once,
// as a script or RENAME does, the transaction is *gathered*: the pieces first return their values, the coordinator
// runs all commands, and the pieces then write the differences.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "node/core/redis/commands.h"

namespace dynamo::redis {

struct Piece {
  uint32_t partition = 0;
  int database = 0;
  std::vector<Bytes> keys = {};  // Of the objects.
  std::vector<Command> commands = {};
  size_t guards = 0;  // The first commands are so many of kUnchangedCommand.
};

class TransactionPlan {
 public:
  // `commands` outlives the plan. They name their keys, which are in `database` until a SELECT. All guards come first.
  TransactionPlan(const std::vector<Command>* commands, int database, uint32_t partitions, size_t piece_keys_max);

  // In the order in which all transactions lock their keys.
  const std::vector<Piece>& pieces() const { return pieces_; }
  bool is_gathered() const { return is_gathered_; }

  // By piece. All guards have passed.
  using Replies = std::vector<std::vector<Reply>>;
  // The replies to the commands of a transaction that is not gathered.
  std::vector<Reply> Join(Replies replies) const;

  // As redis::Run.
  using RunCommands = std::function<Result<Results>(const std::vector<Command>&, NamedKeys*)>;
  // Runs a gathered transaction on the values that the pieces have returned, none of which has expired at
  // `context.now`. The pieces get the commands that write the result; none if nothing changes. Errors as redis::Run.
  Result<Results> RunGathered(Replies replies, const ExecContext& context, const RunCommands& run);

 private:
  struct Key {
    uint32_t partition = 0;
    int database = 0;
    Bytes object;

    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct KeyUse {
    size_t piece = 0;
    bool needs_value = false;  // False: only whether it exists.
    size_t read_at = 0;        // In a gathered transaction, the place of its first command in the piece.
  };
  using Keys = std::map<Key, KeyUse>;
  struct Place {
    size_t piece = 0, command = 0;
  };
  struct Planned {
    const CommandType* type = nullptr;
    int database = 0;
    std::vector<size_t> keys = {};  // As KeysOf returns them.
    std::vector<Place> places = {};
    std::optional<Reply> reply = {};  // Of a command that no piece needs.
  };

  Key KeyOf(int database, std::string_view name) const;
  void PlanCommand(const Command& command, int* database);
  void CutPieces(size_t keys_max);
  Place AddToPiece(int database, Command command);
  void AddCommands(const Command& command, Planned* planned);
  void AddReadsOfValues();
  using Databases = std::map<int, NamedKeys>;
  Result<Results> RunInDatabases(Databases* databases, const RunCommands& run, uint64_t copied_bytes_max) const;
  // Of the commands from `begin` to before `end`.
  Status RunEachDatabase(size_t begin, size_t end, Databases* databases, const RunCommands& run, Results* all) const;

  const std::vector<Command>* commands_;
  uint32_t partitions_;
  std::vector<Planned> planned_;  // By command.
  Keys keys_;
  std::vector<Piece> pieces_;
  bool is_gathered_ = false, has_script_ = false;
};

// Whether a transaction with this command is gathered.
bool NeedsSeveralValues(const Command& command);
// Of `COPY source target DB number [REPLACE]`, the form in which a transaction copies into another database.
std::optional<int> TargetDatabaseOf(const Command& command);
// The partition of an object in a database.
uint32_t PartitionOfObjectKey(std::string_view object_key, uint32_t partitions);

}  // namespace dynamo::redis

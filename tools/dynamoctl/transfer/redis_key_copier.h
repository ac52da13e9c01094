// Copies given keys from a Redis to the store, and decides for each whether it is written, kept or has failed.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "tools/dynamoctl/transfer/byte_gate.h"
#include "tools/dynamoctl/transfer/redis_client.h"
#include "tools/dynamoctl/transfer/redis_import.h"
#include "tools/dynamoctl/transfer/redis_source.h"
#include "tools/dynamoctl/transfer/redis_values.h"

namespace dynamo::ctl {

// Of the values that all copiers hold at a time. Each value is in memory several times.
inline constexpr size_t kBytesOfAllCopiers = size_t{32} << 20;

// What all copiers share.
struct CopierGates {
  ByteGate values{kBytesOfAllCopiers};
  // The source counts its replies towards maxmemory until they are sent.
  ByteGate replies_of_source{size_t{4} << 20};
  std::atomic<bool> first_databases_are_consistent = false;  // Of the store: 0 to 15.
};

// A key on its way. Each step takes those without a fate.
struct ImportedKey {
  enum class Fate {
    kOpen,
    kGone,
    kWritten,
    kUnchanged,
    kKept,
    kUnsupported,
    kFieldsExpire,
    kForbidden,
    kNoQuorum,
    kFailed
  };

  bool open() const { return fate == Fate::kOpen; }
  void End(Fate end, std::string why = {});
  // The clocks of the nodes differ a little.
  bool may_have_expired() const;

  std::string name;
  Fate fate = Fate::kOpen;
  std::string reason = {};  // kFailed: the error; kUnsupported: the kind.
  const KindOfValue* kind = nullptr;
  size_t bytes = 0;          // An estimate, before the value is read.
  size_t page_elements = 0;  // Of a large hash or set at the source; 0: it is read in one step.
  size_t page_bytes = 0;     // An estimate of such a page.
  RedisReply value = {};
  std::optional<std::chrono::milliseconds> expiry = {};  // By the steady clock.
  int64_t expiry_in_store_ms = 0;                        // The same by the store's clock.
  bool resumed = false;  // What the store has is from an import, and is to be completed.
  bool sent = false;     // An earlier attempt may have written it.
};

std::vector<ImportedKey*> OpenKeys(std::span<ImportedKey> keys);

// Copies keys over one connection to each server.
class KeyCopier {
 public:
  // All outlive this.
  KeyCopier(const RedisImport& import, CopierGates* gates, SharedSource* source)
      : import_(import), gates_(gates), source_(source), target_(import.target) {}

  // Gives each key a fate. After an error some have none, and it can be repeated. The errors are those of
  // RedisClient::Run, and kCorrupt if the store does not tell its time.
  Status Copy(int database, std::span<ImportedKey> keys);
  // Whether both servers answer a small question about the key.
  bool Reaches(const std::string& name);

 private:
  Status CopyValues(std::span<ImportedKey> keys);
  Status ReadKinds(const std::vector<ImportedKey*>& keys);
  // A size only paces the import, so a source may refuse these commands.
  Status ReadSizes(const std::vector<ImportedKey*>& keys);
  // The store's value is read, too, to compare it.
  Status AddSizesInStore(const std::vector<ImportedKey*>& keys);
  Status ReadValues(const std::vector<ImportedKey*>& keys);
  // Returns the keys whose expiry has changed meanwhile, and so may be that of another value.
  Result<std::vector<ImportedKey*>> ReadValuesOnce(const std::vector<ImportedKey*>& keys);
  // A time to live that comes behind long values is old when it arrives.
  Status CorrectLateExpiries(std::vector<ImportedKey*> keys, std::chrono::milliseconds late_by_max);
  // Since Redis 7.4 a field can have a time to live of its own, which neither TYPE nor PTTL shows.
  Status FindFieldsThatExpire(const std::vector<ImportedKey*>& keys);
  // Which fields of the value are no longer at the source. Gives the hash a fate if one has a time to live.
  Result<std::vector<bool>> GoneFieldsOf(ImportedKey* hash);
  // A time to live would count from when a node runs the write, which may be much later.
  Status ConvertExpiries(const std::vector<ImportedKey*>& keys);
  Result<std::vector<RedisReply>> ReadToCompare(const std::vector<RedisCommand>& reads);
  // Leaves the keys that have to be written.
  Status Compare(const std::vector<ImportedKey*>& keys);
  // For a hash or set that the store does not read in one step. nullopt: it has refused a piece, too.
  Result<std::optional<bool>> HasSamePieces(const ImportedKey& key);
  // `same_value`: nullopt if the store has refused `value`.
  void CompareWith(std::optional<bool> same_value, const RedisReply& value, const RedisReply& expiry,
                   ImportedKey* key) const;
  int target_database() const { return import_.TargetOf(database_); }
  bool replaces() const { return import_.existing == Existing::kReplace; }
  Status WriteSmall(const std::vector<ImportedKey*>& keys);
  // Those that take several round trips.
  Status WriteOthers(const std::vector<ImportedKey*>& keys);
  // Gives the key a fate, unless it fails. The errors are those of WriteWatched, here and below.
  Status WritePieces(ImportedKey* key);
  // Runs the command that `change` makes of the piece and of the values that its fields have in the store.
  Status ChangePiece(const ImportedKey& key, Piece piece,
                     RedisCommand (*change)(const ImportedKey&, Piece, const RedisReply&));
  // Removes these pieces, and the key if nothing else is in it. False: it is still there, with its mark.
  bool TakeBack(const ImportedKey& key, std::span<const Piece> pieces);
  Status Finish(const ImportedKey& key);
  // Runs the commands that `writes` makes of the reply to `ask`, which may be empty, if the key still has its mark.
  // Repeats them while the store is away.
  Status WriteUnfinished(const ImportedKey& key, const RedisCommand& ask,
                         const std::function<std::vector<RedisCommand>(const RedisReply&)>& writes);
  // Runs the commands that `writes` makes of the replies to `reads`, in a step that finds the key unchanged since.
  // False: it makes none. kCorrupt: the store refuses a command. kConflict: clients write during each attempt.
  Result<bool> WriteWatched(const ImportedKey& key, std::vector<RedisCommand> reads,
                            const std::function<std::vector<RedisCommand>(Piece)>& writes);

  const RedisImport& import_;
  CopierGates* gates_;
  SharedSource* source_;
  RedisClient target_;
  int database_ = 0;               // Of the source.
  bool fields_can_expire_ = true;  // Until the source shows that it lacks the commands.
};

}  // namespace dynamo::ctl

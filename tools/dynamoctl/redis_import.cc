#include "tools/dynamoctl/redis_import.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <climits>
#include <cstdlib>
#include <deque>
#include <functional>
#include <iterator>
#include <map>
#include <mutex>
#include <optional>
#include <ostream>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/dynamoctl/byte_gate.h"
#include "tools/dynamoctl/ordered_work.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/progress.h"
#include "tools/dynamoctl/redis_keys.h"
#include "tools/dynamoctl/retries.h"

namespace dynamo::ctl {
namespace {

using Kind = RedisReply::Kind;

constexpr int kDatabases = 16;             // Of the store.
constexpr int kSourceDatabasesMax = 1024;  // INFO tells about those beyond.
// A node runs the keys of one connection one after the other.
constexpr size_t kConnections = 32;
// The source is in use, and may allow few clients. One more connection lists its keys.
constexpr size_t kSourceConnections = 8;
constexpr size_t kKeysAtOnce = 10;
// Of the values that one connection and all of them copy at a time. Each value is in memory several times.
constexpr size_t kBytesOfAConnection = size_t{1} << 20, kBytesOfAll = size_t{32} << 20;
constexpr size_t kBytesBesideAnElement = 128;
constexpr const char* kNamesAtOnce = "1000";
// Listings that begin again because the source may be another process.
constexpr int kListingRestartsMax = 10;
constexpr uint64_t kFailedKeysMax = 100;
// Two servers say a little later or earlier how long a key has to live.
constexpr int64_t kSameExpiryMs = 2000;
// Millions of years. The store adds its time, which must not overflow.
constexpr int64_t kLivesMsMax = INT64_MAX / 2;
// A command must fit into an eighth of a node's memory budget.
constexpr size_t kPieceBytesMax = size_t{1} << 20, kPieceWordsMax = 10'000;
// The element that a hash or set has until its last piece is written.
constexpr const char* kUnfinishedMark = "dynamoctl import has not finished this key";
// Of a transaction that finds its watched key changed.
constexpr int kWatchedAttemptsMax = 50;

// How a kind of value is read and written.
struct KindOfValue {
  std::string name, read, write;
  size_t words;                                   // In the reply for each element.
  std::string has = {}, count = {}, remove = {};  // Commands for elements; a string has none.
};
const KindOfValue kKinds[] = {{"string", "GET", "SET", 1},
                              {"hash", "HGETALL", "HSET", 2, "HEXISTS", "HLEN", "HDEL"},
                              {"set", "SMEMBERS", "SADD", 1, "SISMEMBER", "SCARD", "SREM"}};

const KindOfValue* KindNamed(const std::string& name) {
  const auto found = std::ranges::find(kKinds, name, &KindOfValue::name);
  return found == std::end(kKinds) ? nullptr : found;
}

// The elements of a hash or set in an order that does not depend on the server.
std::vector<std::vector<std::string>> Elements(const KindOfValue& kind, const RedisReply& reply) {
  std::vector<std::vector<std::string>> all;
  for (size_t at = 0; at + kind.words <= reply.items.size(); at += kind.words) {
    auto& element = all.emplace_back();
    for (size_t i = 0; i < kind.words; ++i) element.push_back(reply.items[at + i].text);
  }
  std::ranges::sort(all);
  return all;
}

bool SameValue(const KindOfValue& kind, const RedisReply& a, const RedisReply& b) {
  return a.kind == b.kind && (a.kind == Kind::kArray ? Elements(kind, a) == Elements(kind, b) : a.text == b.text);
}

// An empty hash or set is none.
bool Absent(const RedisReply& value) {
  return value.kind == Kind::kNull || (value.kind == Kind::kArray && value.items.empty());
}

bool IsValue(const KindOfValue& kind, const RedisReply& reply) {
  if (kind.has.empty()) return reply.kind == Kind::kText || reply.kind == Kind::kNull;
  return reply.kind == Kind::kArray && reply.items.size() % kind.words == 0 &&
         std::ranges::all_of(reply.items, [](const RedisReply& item) { return item.kind == Kind::kText; });
}

// TYPE calls it a string: a header of 16 bytes, with the encoding and three unused bytes after the name.
bool IsHyperLogLog(std::string_view value) {
  return value.size() >= 16 && value.starts_with("HYLL") && (value[4] == 0 || value[4] == 1) &&
         value.substr(5, 3).find_first_not_of('\0') == std::string_view::npos;
}

// Why a reply is not the one that `command` should have.
std::string Unexpected(std::string_view command, const RedisReply& reply) {
  return reply.kind == Kind::kError ? reply.text : fmt::format("{} was not answered as Redis does", command);
}

// Also looks into the reply to EXEC. nullptr: there is none.
const RedisReply* FirstError(std::span<const RedisReply> replies) {
  for (const RedisReply& reply : replies) {
    if (reply.kind == Kind::kError) return &reply;
    if (const RedisReply* inner = FirstError(reply.items)) return inner;
  }
  return nullptr;
}

using Piece = std::span<const RedisReply>;

// Whole elements, as many as one command takes. A string has no pieces.
std::vector<Piece> PiecesOf(const KindOfValue& kind, Piece words) {
  std::vector<Piece> pieces;
  size_t begin = 0, bytes = 0;
  for (size_t at = 0; at < words.size(); at += kind.words) {
    size_t more = 0;
    for (const RedisReply& word : words.subspan(at, kind.words)) more += word.text.size();
    if (at > begin && (bytes + more > kPieceBytesMax || at - begin >= kPieceWordsMax)) {
      pieces.push_back(words.subspan(begin, at - begin));
      begin = at;
      bytes = 0;
    }
    bytes += more;
  }
  if (begin < words.size()) pieces.push_back(words.subspan(begin));
  return pieces;
}

// In milliseconds, since nanoseconds cannot hold a time to live of centuries.
std::chrono::milliseconds ImportNow() {
  return std::chrono::floor<std::chrono::milliseconds>(std::chrono::steady_clock::now().time_since_epoch());
}

// A key on its way. Each step takes those without a fate.
struct Key {
  enum class Fate { kOpen, kGone, kWritten, kUnchanged, kKept, kUnsupported, kFieldsExpire, kFailed };

  bool open() const { return fate == Fate::kOpen; }
  void End(Fate end, std::string why = {}) {
    fate = end;
    reason = std::move(why);
    bytes = 0;
    value = {};
  }
  bool expired() const { return expiry && *expiry <= ImportNow(); }
  // At least 1, since 0 is no time to live.
  int64_t LivesMs() const { return std::clamp<int64_t>((*expiry - ImportNow()).count(), 1, kLivesMsMax); }
  void NoteSent() {
    if (!std::exchange(sent, true) && expiry) sent_lives_ms = LivesMs();
  }
  // Whether the store has this time to live from a write that was held up, and not from a client.
  bool IsHeldUp(int64_t lives_ms) const {
    return expiry && lives_ms > LivesMs() + kSameExpiryMs && lives_ms <= sent_lives_ms;
  }

  std::string name;
  Fate fate = Fate::kOpen;
  std::string reason = {};  // kFailed: the error; kUnsupported: the kind.
  const KindOfValue* kind = nullptr;
  size_t bytes = 0;  // An estimate, before the value is read.
  RedisReply value = {};
  std::optional<std::chrono::milliseconds> expiry = {};  // By ImportNow.
  // What the store has is from an import, and is to be completed.
  enum class Lacks { kAll, kPieces, kExpiry } lacks = Lacks::kAll;
  bool sent = false;          // An earlier attempt may have written it.
  int64_t sent_lives_ms = 0;  // The time to live in the first attempt.
};
using Fate = Key::Fate;

std::vector<Key*> OpenKeys(std::span<Key> keys) {
  std::vector<Key*> open;
  for (Key& key : keys) {
    if (key.open()) open.push_back(&key);
  }
  return open;
}

// The one command that makes the key of a string or piece. Unless it replaces, it leaves a key that exists.
RedisCommand WriteOf(const Key& key, Piece piece, bool replaces, bool unfinished) {
  if (key.value.kind != Kind::kArray) {
    RedisCommand set{key.kind->write, key.name, key.value.text};
    if (key.expiry) set.insert(set.end(), {"PX", std::to_string(key.LivesMs())});
    if (!replaces) set.emplace_back("NX");
    return set;
  }
  const bool hash = key.kind->name == "hash";
  std::vector<std::pair<std::string_view, std::string_view>> fields;
  for (size_t at = 0; at < piece.size(); at += key.kind->words)
    fields.emplace_back(piece[at].text, hash ? piece[at + 1].text : std::string_view());
  if (unfinished) fields.emplace_back(kUnfinishedMark, hash ? kUnfinishedMark : "");
  RedisCommand restore{"RESTORE", key.name, std::to_string(key.expiry ? key.LivesMs() : 0)};
  restore.push_back(DumpOfFields(hash ? redis::Kind::kHash : redis::Kind::kSet, fields));
  if (replaces) restore.emplace_back("REPLACE");
  return restore;
}

// By the reply to WriteOf.
void EndByReply(const RedisReply& reply, Key* key) {
  // Another client has just made the key.
  if (reply.kind == Kind::kNull || reply.text.starts_with("BUSYKEY")) return key->End(Fate::kKept);
  reply.kind == Kind::kError ? key->End(Fate::kFailed, reply.text) : key->End(Fate::kWritten);
}

// Adds the elements of a later piece. `present`: the reply to HMGET of its fields; those stay that have a value.
RedisCommand AdditionOf(const Key& key, Piece piece, const RedisReply& present) {
  RedisCommand add{key.kind->write, key.name};
  for (size_t at = 0; at < piece.size(); ++at) {
    const size_t element = at / key.kind->words;
    if (element >= present.items.size() || present.items[element].kind == Kind::kNull) add.push_back(piece[at].text);
  }
  // The command needs an element.
  add.insert(add.end(), key.kind->words, kUnfinishedMark);
  return add;
}

// Removes the elements of a piece, but for the fields that a client has given another value.
RedisCommand RemovalOf(const Key& key, Piece piece, const RedisReply& present) {
  RedisCommand remove{key.kind->remove, key.name};
  for (size_t at = 0; at < piece.size(); at += key.kind->words) {
    const size_t element = at / key.kind->words;
    if (element >= present.items.size() || present.items[element].text == piece[at + 1].text)
      remove.push_back(piece[at].text);
  }
  return remove.size() > 2 ? std::move(remove) : RedisCommand{"EXISTS", key.name};
}

// A connection that several threads use in turn.
class SharedClient {
 public:
  explicit SharedClient(RedisAddress address) : client_(std::move(address)) {}

  Result<std::vector<RedisReply>> Run(int database, const std::vector<RedisCommand>& commands) {
    const std::lock_guard lock(mutex_);
    return client_.Run(database, commands);
  }

 private:
  std::mutex mutex_;
  RedisClient client_;
};

// Copies keys over one connection to each server.
class KeyCopier {
 public:
  // All outlive this.
  KeyCopier(const RedisImport& import, ByteGate* gate, SharedClient* source)
      : import_(import), gate_(gate), source_(source), target_(import.target) {}

  // Gives each key a fate. After an error, which is one of RedisClient::Run, some have none, and it can be repeated.
  Status Copy(int database, std::span<Key> keys) {
    database_ = database;
    if (Status read = ReadKinds(OpenKeys(keys)); !read) return read;
    if (Status read = ReadSizes(OpenKeys(keys)); !read) return read;
    while (!keys.empty()) {
      size_t count = 1, bytes = keys.front().bytes;
      while (count < keys.size() && bytes + keys[count].bytes <= kBytesOfAConnection) bytes += keys[count++].bytes;
      const ByteGate::Pass pass(gate_, bytes);
      const Status copied = CopyValues(keys.first(count));
      for (Key& key : keys.first(count)) key.value = {};
      if (!copied) return copied;
      keys = keys.subspan(count);
    }
    return {};
  }

  // Whether both servers answer a small question about the key.
  bool Reaches(const std::string& name) {
    return source_->Run(database_, {{"TYPE", name}}) && target_.Run(database_, {{"EXISTS", name}});
  }

 private:
  Status CopyValues(std::span<Key> keys) {
    for (const auto step : {&KeyCopier::ReadValues, &KeyCopier::FindFieldsThatExpire, &KeyCopier::Compare,
                            &KeyCopier::WriteSmall, &KeyCopier::WriteOthers}) {
      if (Status done = (this->*step)(OpenKeys(keys)); !done) return done;
    }
    return {};
  }

  Status ReadKinds(const std::vector<Key*>& keys) {
    std::vector<RedisCommand> asks;
    asks.reserve(keys.size());
    for (const Key* key : keys) asks.push_back({"TYPE", key->name});
    const auto types = source_->Run(database_, asks);
    if (!types) return Fail(types.error());
    for (size_t i = 0; i < keys.size(); ++i) {
      const RedisReply& type = (*types)[i];
      keys[i]->kind = KindNamed(type.text);
      if (type.kind != Kind::kText) {
        keys[i]->End(Fate::kFailed, Unexpected("TYPE", type));
      } else if (keys[i]->kind == nullptr) {
        keys[i]->End(type.text == "none" ? Fate::kGone : Fate::kUnsupported,
                     type.text == "zset" ? "sorted set" : type.text);
      }
    }
    return {};
  }

  // A size only paces the import, so a source may refuse these commands.
  Status ReadSizes(const std::vector<Key*>& keys) {
    std::vector<RedisCommand> asks;
    for (const Key* key : keys) {
      if (key->kind->count.empty()) {
        asks.push_back({"STRLEN", key->name});
      } else {
        asks.insert(asks.end(), {{"MEMORY", "USAGE", key->name, "SAMPLES", "0"}, {key->kind->count, key->name}});
      }
    }
    const auto sizes = source_->Run(database_, asks);
    if (!sizes) return Fail(sizes.error());
    auto next = sizes->begin();
    const auto take = [&next] { return static_cast<size_t>(std::clamp<int64_t>((next++)->number, 0, kBytesOfAll)); };
    for (Key* key : keys) {
      key->bytes = take();
      if (!key->kind->count.empty()) key->bytes += take() * kBytesBesideAnElement;
    }
    return AddSizesInStore(keys);
  }

  // The store's value is read, too, to compare it.
  Status AddSizesInStore(const std::vector<Key*>& keys) {
    std::vector<RedisCommand> asks;
    asks.reserve(keys.size());
    for (const Key* key : keys) asks.push_back({key->kind->count.empty() ? "STRLEN" : key->kind->count, key->name});
    const auto sizes = target_.Run(database_, asks);
    if (!sizes) return Fail(sizes.error());
    for (size_t i = 0; i < keys.size(); ++i) {
      const auto size = static_cast<size_t>(std::clamp<int64_t>((*sizes)[i].number, 0, kBytesOfAll));
      keys[i]->bytes = std::max(keys[i]->bytes, keys[i]->kind->count.empty() ? size : size * kBytesBesideAnElement);
    }
    return {};
  }

  Status ReadValues(const std::vector<Key*>& keys) {
    std::vector<RedisCommand> reads;
    for (const Key* key : keys) reads.insert(reads.end(), {{key->kind->read, key->name}, {"PTTL", key->name}});
    auto replies = source_->Run(database_, reads);
    if (!replies) return Fail(replies.error());
    const auto now = ImportNow();
    for (size_t i = 0; i < keys.size(); ++i) {
      Key& key = *keys[i];
      RedisReply &value = (*replies)[2 * i], &lives = (*replies)[2 * i + 1];
      if (!IsValue(*key.kind, value)) {
        key.End(Fate::kFailed, Unexpected(key.kind->read, value));
      } else if (lives.kind != Kind::kNumber) {
        key.End(Fate::kFailed, Unexpected("PTTL", lives));
      } else if (Absent(value) || lives.number == -2) {
        key.End(Fate::kGone);
      } else if (IsHyperLogLog(value.text)) {
        key.End(Fate::kUnsupported, "HyperLogLog");
      } else {
        key.value = std::move(value);
        key.expiry.reset();
        if (lives.number >= 0)
          key.expiry = now + std::chrono::milliseconds(std::min(lives.number, INT64_MAX - now.count()));
      }
    }
    return {};
  }

  // Since Redis 7.4 a field can have a time to live of its own, which neither TYPE nor PTTL shows.
  Status FindFieldsThatExpire(const std::vector<Key*>& keys) {
    for (Key* key : keys) {
      if (key->kind->name != "hash") continue;
      for (const Piece piece : PiecesOf(*key->kind, key->value.items)) {
        if (!fields_can_expire_ || !key->open()) break;
        RedisCommand ask{"HPTTL", key->name, "FIELDS", std::to_string(piece.size() / 2)};
        for (size_t at = 0; at < piece.size(); at += 2) ask.push_back(piece[at].text);
        const auto replies = source_->Run(database_, {ask});
        if (!replies) return Fail(replies.error());
        const RedisReply& times = replies->front();
        if (times.kind == Kind::kError && times.text.starts_with("ERR unknown command")) {
          fields_can_expire_ = false;
        } else if (times.kind != Kind::kArray) {
          key->End(Fate::kFailed, Unexpected("HPTTL", times));
        } else if (std::ranges::any_of(times.items, [](const RedisReply& time) { return time.number >= 0; })) {
          key->End(Fate::kFieldsExpire,
                   "not copied: it has fields with a time to live, which the store has for keys only");
        }
      }
    }
    return {};
  }

  // Leaves the keys that have to be written.
  Status Compare(const std::vector<Key*>& keys) {
    std::vector<RedisCommand> reads;
    for (const Key* key : keys) {
      reads.insert(reads.end(), {{key->kind->read, key->name}, {"PTTL", key->name}});
      if (!key->kind->has.empty()) reads.push_back({key->kind->has, key->name, kUnfinishedMark});
    }
    const auto replies = target_.Run(database_, reads);
    if (!replies) return Fail(replies.error());
    auto next = replies->begin();
    for (Key* key : keys) {
      const RedisReply& value = *next++;
      const RedisReply& lives = *next++;
      const bool unfinished = !key->kind->has.empty() && (next++)->number == 1;
      key->lacks = unfinished && !replaces() ? Key::Lacks::kPieces : Key::Lacks::kAll;
      if (Absent(value) || unfinished) continue;
      const bool other_kind = value.kind == Kind::kError && value.text.starts_with("WRONGTYPE");
      Result<std::optional<bool>> same = std::nullopt;
      if (other_kind || IsValue(*key->kind, value)) {
        same = SameValue(*key->kind, key->value, value);
      } else if (!key->kind->has.empty() && lives.kind == Kind::kNumber && lives.number != -2) {
        same = HasSamePieces(*key);
      }
      if (!same) return Fail(same.error());
      CompareWith(*same, value, lives, key);
    }
    return {};
  }

  // For a hash or set that the store does not read in one step. nullopt: it has refused a piece, too.
  Result<std::optional<bool>> HasSamePieces(const Key& key) {
    const KindOfValue& kind = *key.kind;
    const auto count = target_.Run(database_, {{kind.count, key.name}});
    if (!count) return Fail(count.error());
    if (count->front().kind != Kind::kNumber) return std::nullopt;
    if (static_cast<size_t>(count->front().number) != key.value.items.size() / kind.words) return false;
    const bool hash = kind.words == 2;
    for (const Piece piece : PiecesOf(kind, key.value.items)) {
      RedisCommand ask{hash ? "HMGET" : "SMISMEMBER", key.name};
      for (size_t at = 0; at < piece.size(); at += kind.words) ask.push_back(piece[at].text);
      const auto replies = target_.Run(database_, {ask});
      if (!replies) return Fail(replies.error());
      const std::vector<RedisReply>& found = replies->front().items;
      if (found.size() != piece.size() / kind.words) return std::nullopt;
      for (size_t i = 0; i < found.size(); ++i) {
        const RedisReply& one = found[i];
        if (hash ? one.kind != Kind::kText || one.text != piece[2 * i + 1].text : one.number != 1) return false;
      }
    }
    return true;
  }

  // `same_value`: nullopt if the store has refused `value`.
  void CompareWith(std::optional<bool> same_value, const RedisReply& value, const RedisReply& lives, Key* key) const {
    const bool readable = same_value.has_value();
    const bool known = readable && lives.kind == Kind::kNumber;
    const bool same_expiry =
        key->expiry ? lives.number >= 0 && std::abs(lives.number - key->LivesMs()) <= kSameExpiryMs : lives.number < 0;
    const bool same = known && same_value == true;
    if (same && same_expiry) return key->End(key->sent ? Fate::kWritten : Fate::kUnchanged);
    if (replaces()) return;
    if (same && key->IsHeldUp(lives.number)) {
      key->lacks = Key::Lacks::kExpiry;
      return;
    }
    if (known) return key->End(Fate::kKept);
    key->End(Fate::kFailed, readable ? Unexpected("PTTL", lives) : Unexpected(key->kind->read, value));
  }

  bool replaces() const { return import_.existing == Existing::kReplace; }

  Status WriteSmall(const std::vector<Key*>& keys) {
    std::vector<RedisCommand> writes;
    std::vector<Key*> small;
    for (Key* key : keys) {
      if (key->lacks != Key::Lacks::kAll || PiecesOf(*key->kind, key->value.items).size() > 1) continue;
      key->NoteSent();
      writes.push_back(WriteOf(*key, key->value.items, replaces(), /*unfinished=*/false));
      small.push_back(key);
    }
    const auto replies = target_.Run(database_, writes);
    if (!replies) return Fail(replies.error());
    for (size_t i = 0; i < small.size(); ++i) EndByReply((*replies)[i], small[i]);
    return {};
  }

  // Those that take several round trips.
  Status WriteOthers(const std::vector<Key*>& keys) {
    for (Key* key : keys) {
      key->NoteSent();
      const Status written = WritePieces(key);
      if (written) continue;
      if (written.error().code != Errc::kCorrupt && written.error().code != Errc::kConflict) return written;
      key->End(Fate::kFailed, written.error().message);
    }
    return {};
  }

  // Gives the key a fate, unless it fails. The errors are those of WriteWatched, here and below.
  Status WritePieces(Key* key) {
    const std::vector<Piece> pieces = PiecesOf(*key->kind, key->value.items);
    size_t done = key->lacks == Key::Lacks::kExpiry ? pieces.size() : 0;
    if (key->lacks == Key::Lacks::kAll) {
      // It is not repeated: only a new comparison tells an earlier attempt from a client.
      const auto first = target_.Run(database_, {WriteOf(*key, pieces[done++], replaces(), /*unfinished=*/true)});
      if (!first) return Fail(first.error());
      if (first->front().kind != Kind::kText) {
        EndByReply(first->front(), key);
        return {};
      }
    }
    for (; done < pieces.size(); ++done) {
      Status added = ChangePiece(*key, pieces[done], AdditionOf);
      if (added) continue;
      if (added.error().code != Errc::kCorrupt && added.error().code != Errc::kTooLarge) return added;
      const bool removed = TakeBack(*key, std::span(pieces).first(done));
      return Fail(Errc::kCorrupt, added.error().message + (removed ? "; the key is not in the store now"
                                                                   : "; a part of the key is in the store"));
    }
    if (Status corrected = CorrectExpiry(*key); !corrected) return corrected;
    if (Status finished = key->lacks == Key::Lacks::kExpiry ? Status() : Finish(*key); !finished) return finished;
    key->End(Fate::kWritten);
    return {};
  }

  // Runs the command that `change` makes of the piece and of the values that its fields have in the store.
  Status ChangePiece(const Key& key, Piece piece, RedisCommand (*change)(const Key&, Piece, const RedisReply&)) {
    RedisCommand ask;
    if (key.kind->name == "hash") {
      ask = {"HMGET", key.name};
      for (size_t at = 0; at < piece.size(); at += 2) ask.push_back(piece[at].text);
    }
    return WriteUnfinished(
        key, ask, [&](const RedisReply& present) { return std::vector<RedisCommand>(1, change(key, piece, present)); });
  }

  // Removes these pieces, and the key if nothing else is in it. False: it is still there, with its mark.
  bool TakeBack(const Key& key, std::span<const Piece> pieces) {
    const auto remove = [&](Piece piece) { return ChangePiece(key, piece, RemovalOf).has_value(); };
    const auto remove_mark = [&key](const RedisReply& count) {
      return std::vector<RedisCommand>(count.number == 1 ? 1 : 0, RedisCommand{"DEL", key.name});
    };
    return std::ranges::all_of(pieces, remove) && WriteUnfinished(key, {key.kind->count, key.name}, remove_mark);
  }

  Status CorrectExpiry(const Key& key) {
    if (!key.expiry) return {};
    const auto corrected = WriteWatched(key, {{"PTTL", key.name}}, [&key](Piece found) {
      const RedisCommand expire{"PEXPIRE", key.name, std::to_string(key.LivesMs())};
      return std::vector<RedisCommand>(key.IsHeldUp(found.front().number) ? 1 : 0, expire);
    });
    if (!corrected) return Fail(corrected.error());
    return {};
  }

  Status Finish(const Key& key) {
    const auto count =
        Retries(import_.retry).Run([&] { return target_.Run(database_, {{key.kind->count, key.name}}); });
    if (!count) return Fail(count.error());
    if (const RedisReply* error = FirstError(*count)) return Fail(Errc::kCorrupt, error->text);
    if (!key.expired() && std::cmp_less_equal(count->front().number, key.value.items.size() / key.kind->words)) {
      return Fail(Errc::kConflict, "another client removed elements while the key was written; import it again");
    }
    const auto done = Retries(import_.retry).Run([&] {
      return target_.Run(database_, {{key.kind->remove, key.name, kUnfinishedMark}});
    });
    if (!done) return Fail(done.error());
    if (const RedisReply* error = FirstError(*done)) return Fail(Errc::kCorrupt, error->text);
    return {};
  }

  // Runs the commands that `writes` makes of the reply to `ask`, which may be empty, if the key still has its mark.
  // Repeats them while the store is away.
  Status WriteUnfinished(const Key& key, const RedisCommand& ask,
                         const std::function<std::vector<RedisCommand>(const RedisReply&)>& writes) {
    std::vector<RedisCommand> reads{{key.kind->has, key.name, kUnfinishedMark}};
    if (!ask.empty()) reads.push_back(ask);
    const auto written = Retries(import_.retry).Run([&] {
      return WriteWatched(key, reads, [&](Piece found) {
        return found.front().number == 1 ? writes(found.back()) : std::vector<RedisCommand>();
      });
    });
    if (!written) return Fail(written.error());
    if (*written || key.expired()) return {};
    return Fail(Errc::kConflict, "another client removed or replaced the key while it was written");
  }

  // Runs the commands that `writes` makes of the replies to `reads`, in a step that finds the key unchanged since.
  // False: it makes none. kCorrupt: the store refuses a command. kConflict: clients write during each attempt.
  Result<bool> WriteWatched(const Key& key, std::vector<RedisCommand> reads,
                            const std::function<std::vector<RedisCommand>(Piece)>& writes) {
    reads.insert(reads.begin(), RedisCommand{"WATCH", key.name});
    for (int attempt = 0; attempt < kWatchedAttemptsMax; ++attempt) {
      const auto found = target_.Run(database_, reads);
      if (!found) return Fail(found.error());
      const auto refusal = std::ranges::find_if(*found, [](const RedisReply& reply) {
        return reply.kind == Kind::kError && !reply.text.starts_with("WRONGTYPE");
      });
      std::vector<RedisCommand> step;
      if (refusal == found->end()) step = writes(Piece(*found).subspan(1));
      const bool any = !step.empty();
      if (any) step.insert(step.begin(), RedisCommand{"MULTI"});
      step.push_back({any ? "EXEC" : "UNWATCH"});
      const auto replies = target_.Continue(step);
      if (!replies) return Fail(replies.error());
      if (refusal != found->end()) return Fail(Errc::kCorrupt, refusal->text);
      if (const RedisReply* error = FirstError(*replies)) return Fail(Errc::kCorrupt, error->text);
      if (replies->back().kind != Kind::kNull) return any;
    }
    return Fail(Errc::kConflict, "clients keep writing the key, of which a part may be in the store; import it again");
  }

  const RedisImport& import_;
  ByteGate* gate_;
  SharedClient* source_;
  RedisClient target_;
  int database_ = 0;
  bool fields_can_expire_ = true;  // Until the source shows that it lacks the commands.
};

// The number of keys in the databases from `first` on, by lines of INFO such as "db5:keys=12,expires=0".
std::optional<uint64_t> KeysInInfo(std::string_view info, int first) {
  if (info.find("# Keyspace") == std::string_view::npos) return std::nullopt;
  constexpr std::string_view kLine = "\ndb", kCount = ":keys=";
  const char* end = info.data() + info.size();
  uint64_t all = 0;
  for (size_t at = info.find(kLine); at != std::string_view::npos; at = info.find(kLine, at + 1)) {
    int database = 0;
    const auto number = std::from_chars(info.data() + at + kLine.size(), end, database);
    if (number.ec != std::errc() || database < first) continue;
    uint64_t keys = 0;
    if (!std::string_view(number.ptr, end).starts_with(kCount) ||
        std::from_chars(number.ptr + kCount.size(), end, keys).ec != std::errc()) {
      return std::nullopt;
    }
    all += keys;
  }
  return all;
}

// The value of a line of INFO; empty: there is none.
std::string FieldOfInfo(std::string_view info, std::string_view name) {
  const std::string start = fmt::format("\n{}:", name);
  const size_t at = info.find(start);
  if (at == std::string_view::npos) return {};
  info.remove_prefix(at + start.size());
  return std::string(info.substr(0, info.find('\r')));
}

// Whether this reply to SELECT says that there is no such database, and so none with a higher number.
bool IsNoSuchDatabase(std::string_view refusal) {
  return refusal.starts_with("ERR DB index is out of range") || refusal.starts_with("ERR invalid DB index") ||
         refusal.starts_with("ERR SELECT is not allowed in cluster mode");
}

class RedisImporter {
 public:
  RedisImporter(const Settings& settings, const RedisImport& import, ImportCounts* counts)
      : settings_(settings),
        import_(import),
        counts_(counts),
        retries_(import.retry),
        progress_(settings.terminal, "keys"),
        source_(import.source),
        work_(kConnections, [this] { return NewCopier(); }, [this](const Done& done) { Take(done); }) {}

  Status Copy() {
    if (Status ready = CheckTarget(); !ready) return ready;
    Status copied = import_.source.database ? AddDatabase(*import_.source.database) : FindDatabases();
    for (const int database : databases_) {
      if (copied && state_) copied = CopyDatabase(database);
    }
    work_.Finish();
    for (const auto& [kind, some] : unsupported_) {
      Report(fmt::format("{} {}{} not copied, for example {}: the store has strings, hashes and sets", some.count, kind,
                         some.count == 1 ? " was" : "s were", some.example));
    }
    return state_ ? copied : state_;
  }

 private:
  // Keys of a kind that the store lacks.
  struct Unsupported {
    uint64_t count = 0;
    std::string example;
  };
  // What became of some keys.
  struct Done {
    int database = 0;
    std::vector<Key> keys = {};
    Status state = {};
    size_t bytes = 0;
  };
  struct Page {
    std::string cursor;
    std::vector<RedisReply> names;
  };

  KeyCopier NewCopier() {
    if (sources_.size() < kSourceConnections) sources_.emplace_back(import_.source);
    return {import_, &gate_, &sources_[copiers_++ % kSourceConnections]};
  }

  void Report(const std::string& line) {
    progress_.Clear();
    *settings_.err << line << '\n';
  }

  // The reply can be an error.
  Result<RedisReply> Ask(RedisClient& client, int database, const RedisCommand& command) {
    auto replies = retries_.Run([&] { return client.Run(database, {command}); });
    if (!replies) return Fail(replies.error());
    return std::move(replies->front());
  }

  Status CheckTarget() {
    RedisClient target(import_.target);
    const int database = std::min(import_.source.database.value_or(0), kDatabases - 1);
    const auto reply = Ask(target, database, {"EXISTS", "0"});
    if (reply && reply->kind == Kind::kNumber) return CheckIsNode(target, database);
    // The source may have no keys in database 0.
    if (reply && !import_.source.database && reply->text.starts_with("NOPERM")) return CheckIsNode(target, database);
    if (reply) {
      return Fail(Errc::kInvalidArgument,
                  fmt::format("{}: {}", import_.target.server.host, Unexpected("EXISTS", *reply)));
    }
    const bool silent = reply.error().message.starts_with("no response");
    return Fail(reply.error().code, reply.error().message + (silent ? " with --redis-port" : ""));
  }

  // The source often has the usual port on the node's machine. No node has a run_id.
  Status CheckIsNode(RedisClient& target, int database) {
    const auto info = Ask(target, database, {"INFO", "server"});
    if (!info) return Fail(info.error());
    if (FieldOfInfo(info->text, "run_id").empty()) return {};
    return Fail(Errc::kInvalidArgument,
                fmt::format("the port {} at {} is that of a Redis server, not of the node: name the node's with "
                            "--redis-port",
                            import_.target.server.port, import_.target.server.host));
  }

  // Whether the source is known to be the process that it was at the last call.
  Result<bool> IsSameSource(int database) {
    const auto info = Ask(source_, database, {"INFO", "server"});
    if (!info) return Fail(info.error());
    source_connection_ = source_.connections();
    const std::string before = std::exchange(source_run_, FieldOfInfo(info->text, "run_id"));
    return !before.empty() && before == source_run_;
  }

  // A cursor is valid only in the process that has given it: after a restart or a failover it would skip keys.
  Result<RedisReply> AskForPage(int database, std::string cursor) {
    for (;;) {
      auto reply = Ask(source_, database, {"SCAN", cursor, "COUNT", kNamesAtOnce});
      if (!reply || source_.connections() == source_connection_) return reply;
      const uint64_t of_reply = source_.connections();
      const auto same = IsSameSource(database);
      if (!same) return Fail(same.error());
      if (*same || (cursor == "0" && of_reply == source_connection_)) return reply;
      if (++listing_restarts_ > kListingRestartsMax)
        return Fail(Errc::kCorrupt, "the source keeps ending the connection that lists its keys");
      Report(fmt::format("The source may have restarted, so database {} is listed again; keys may be counted twice.",
                         database));
      cursor = "0";
    }
  }

  // kCorrupt: the source does not list the database.
  Result<Page> Scan(int database, const std::string& cursor) {
    auto reply = AskForPage(database, cursor);
    if (!reply) return Fail(reply.error());
    if (reply->items.size() != 2 || reply->items[0].kind != Kind::kText ||
        !IsValue(*KindNamed("set"), reply->items[1])) {
      return Fail(Errc::kCorrupt, Unexpected("SCAN", *reply));
    }
    return Page{std::move(reply->items[0].text), std::move(reply->items[1].items)};
  }

  // By a listing, since DBSIZE is an estimate in some servers. What cannot be listed may have keys.
  Result<bool> MayHaveKeys(int database) {
    for (std::string cursor = "0";;) {
      const auto page = Scan(database, cursor);
      if (!page && page.error().code != Errc::kCorrupt) return Fail(page.error());
      if (!page || !page->names.empty()) return true;
      cursor = page->cursor;
      if (cursor == "0") return false;
    }
  }

  Status AddDatabase(int database) {
    const auto size = Ask(source_, database, {"DBSIZE"});
    if (!size) return Fail(size.error());
    if (database < kDatabases) {
      databases_.push_back(database);
      keys_ += static_cast<double>(size->number);
      return {};
    }
    const auto used = size->number > 0 ? Result<bool>(true) : MayHaveKeys(database);
    if (!used) return Fail(used.error());
    if (!*used) return {};
    Report(fmt::format("{} keys of database {} were not copied: the store has the databases 0 to {}",
                       size->number > 0 ? std::to_string(size->number) : "The", database, kDatabases - 1));
    counts_->failed += static_cast<uint64_t>(std::max<int64_t>(1, size->number));
    return {};
  }

  Result<std::optional<std::string>> RefusalOf(int database) {
    return retries_.Run([&] { return source_.Select(database); });
  }

  // Some servers accept each SELECT and ignore it: they show keys in a database that no Redis can have.
  Result<bool> HasOneKeyspace() {
    const auto refusal = RefusalOf(INT_MAX);
    if (!refusal) return Fail(refusal.error());
    return *refusal ? Result<bool>(false) : MayHaveKeys(INT_MAX);
  }

  Status FindDatabases() {
    if (Status added = AddDatabase(0); !added) return added;
    const auto one = HasOneKeyspace();
    if (!one) return Fail(one.error());
    if (*one) return {};
    for (int database = 1; database < kSourceDatabasesMax; ++database) {
      const auto refusal = RefusalOf(database);
      if (!refusal) return Fail(refusal.error());
      if (*refusal) return IsNoSuchDatabase(**refusal) ? Status() : ReportDatabasesFrom(database, **refusal);
      if (Status added = AddDatabase(database); !added) return added;
    }
    return ReportDatabasesFrom(kSourceDatabasesMax, fmt::format("the store has the databases 0 to {}", kDatabases - 1));
  }

  // Counts the databases that cannot be selected as failed, unless INFO shows that they are empty.
  Status ReportDatabasesFrom(int first, const std::string& why) {
    const auto info = Ask(source_, 0, {"INFO", "keyspace"});
    if (!info) return Fail(info.error());
    const auto keys = KeysInInfo(info->text, first);
    if (keys == 0) return {};
    Report(keys ? fmt::format("{} keys of the databases from {} on were not copied: {}", *keys, first, why)
                : fmt::format("The databases from {} on could not be looked at: {}; if only database 0 is in use, end "
                              "the address with /0",
                              first, why));
    counts_->failed += keys.value_or(1);
    return {};
  }

  Status CopyDatabase(int database) {
    for (std::string cursor = "0";;) {
      auto page = Scan(database, cursor);
      if (!page && page.error().code != Errc::kCorrupt) return Fail(page.error());
      if (!page) {
        Report(fmt::format("dynamoctl: database {} could not be listed: {}", database, page.error().message));
        ++counts_->failed;
        return {};
      }
      for (size_t begin = 0; begin < page->names.size(); begin += kKeysAtOnce) {
        std::vector<Key> some;
        for (size_t i = begin; i < std::min(page->names.size(), begin + kKeysAtOnce); ++i) {
          some.push_back({.name = std::move(page->names[i].text)});
        }
        const std::string subject = some.front().name;
        work_.Add(subject, 0, [this, database, some = std::move(some)](KeyCopier& copier) {
          Done done{database, some};
          done.state = CopyKeys(copier, database, done.keys);
          return done;
        });
        if (!state_) return {};
      }
      cursor = page->cursor;
      if (cursor == "0") return {};
    }
  }

  // Runs on several threads. After a failure each key goes alone, so that one cannot hold up the others.
  Status CopyKeys(KeyCopier& copier, int database, std::span<Key> keys) {
    if (stopped_) return {};
    if (copier.Copy(database, keys)) {
      stalled_keys_ = 0;
      return {};
    }
    for (Key* key : OpenKeys(keys)) {
      const Status copied =
          Retries(import_.retry).Run([&] { return stopped_ ? Status() : copier.Copy(database, {key, 1}); });
      if (copied) continue;
      const Errc code = copied.error().code;
      const bool alone =
          code == Errc::kTooLarge || (IsTransient(code) && ++stalled_keys_ < kConnections && copier.Reaches(key->name));
      if (!alone) {
        stopped_ = true;
        return copied;
      }
      key->End(Fate::kFailed, (code == Errc::kTooLarge ? "it is too large: " : "") + copied.error().message);
    }
    return {};
  }

  void Count(int database, const Key& key) {
    const auto name = [&] { return fmt::format("redis/{}/{}", database, LineText(key.name)); };
    switch (key.fate) {
      case Fate::kOpen:  // The import has stopped.
      case Fate::kGone: return;
      case Fate::kWritten: ++counts_->written; return;
      case Fate::kUnchanged: ++counts_->unchanged; return;
      case Fate::kKept: ++counts_->kept; return;
      case Fate::kUnsupported:
        if (Unsupported& all = unsupported_[key.reason]; all.count++ == 0) all.example = name();
        break;
      case Fate::kFailed: ++failures_; [[fallthrough]];
      case Fate::kFieldsExpire: Report(fmt::format("dynamoctl: {}: {}", name(), key.reason)); break;
    }
    ++counts_->failed;
  }

  void Take(const Done& done) {
    for (const Key& key : done.keys) {
      progress_.Step(keys_ > 0 ? std::min(1.0, ++taken_ / keys_) : 0);
      Count(done.database, key);
    }
    if (state_) state_ = done.state;
    if (state_ && failures_ >= kFailedKeysMax && counts_->written + counts_->unchanged + counts_->kept == 0) {
      state_ = Fail(Errc::kCorrupt, fmt::format("the import has stopped, since the first {} keys failed", failures_));
      stopped_ = true;
    }
  }

  const Settings& settings_;
  const RedisImport& import_;
  ImportCounts* counts_;
  Retries retries_;
  Progress progress_;
  std::vector<int> databases_;  // To be copied.
  double keys_ = 0, taken_ = 0;
  uint64_t failures_ = 0;
  std::map<std::string, Unsupported> unsupported_;
  Status state_;
  std::atomic<bool> stopped_ = false;
  // Keys in a row that failed for all the time of retries. Many of them mean that a server is at fault.
  std::atomic<size_t> stalled_keys_ = 0;
  RedisClient source_;
  uint64_t source_connection_ = 0;  // The one on which `source_run_` was read.
  std::string source_run_;          // Its run_id; empty: unknown.
  int listing_restarts_ = 0;
  ByteGate gate_{kBytesOfAll};
  std::deque<SharedClient> sources_;
  size_t copiers_ = 0;
  OrderedWork<KeyCopier, Done> work_;  // Last, since its threads use the others.
};

}  // namespace

Status ImportRedis(const Settings& settings, const RedisImport& import, ImportCounts* counts) {
  return RedisImporter(settings, import, counts).Copy();
}

}  // namespace dynamo::ctl

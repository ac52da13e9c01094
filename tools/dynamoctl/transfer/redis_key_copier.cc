#include "tools/dynamoctl/transfer/redis_key_copier.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "node/core/consistent/view.h"
#include "node/core/redis/consistent/limits.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/numbers.h"
#include "tools/dynamoctl/redis_keys.h"
#include "tools/dynamoctl/retries.h"

namespace dynamo::ctl {
namespace {

// Of the values that one copier holds at a time.
constexpr size_t kConnectionBytes = size_t{1} << 20;
constexpr size_t kBytesBesideAnElement = 128;
// Two imports find a slightly different time for the expiry of a key.
constexpr int64_t kSameExpiryMs = 2000;
// The element that a hash or set has until its last piece is written.
constexpr const char* kUnfinishedMark = "dynamoctl import has not finished this key";
// Of a transaction that finds its watched key changed.
constexpr int kWatchedAttemptsMax = 50;

// The first piece replaces the key, so a refusal of a later piece would lose the old value.
Status CheckFitsConsistentDatabase(const ImportedKey& key) {
  size_t bytes = 0;
  for (const RedisReply& item : key.value.items) bytes += item.text.size();
  // kUnfinishedMark is an element, too.
  const size_t elements = key.value.items.size() / key.kind->words + 1;
  bytes += std::string_view(kUnfinishedMark).size() + 1;
  const size_t bytes_max = std::min<size_t>(
      consistent::kValueBytesMax,
      redis::kWholeKeyBytesMax - redis::kWholeElementBytes * std::min<size_t>(elements, redis::kConsistentElementsMax));
  if (elements <= redis::kConsistentElementsMax && bytes <= bytes_max) return {};
  return Fail(Errc::kConflict,
              fmt::format("not imported: a consistent database needs fewer than {} elements and {} bytes",
                          redis::kConsistentElementsMax, bytes_max));
}

// Also looks into the reply to EXEC. nullptr: there is none.
const RedisReply* FirstError(std::span<const RedisReply> replies) {
  for (const RedisReply& reply : replies) {
    if (reply.kind == RedisReply::Kind::kError) return &reply;
    if (const RedisReply* inner = FirstError(reply.items)) return inner;
  }
  return nullptr;
}

// In milliseconds, since nanoseconds cannot hold a time to live of centuries.
std::chrono::milliseconds ImportNow() {
  return std::chrono::floor<std::chrono::milliseconds>(std::chrono::steady_clock::now().time_since_epoch());
}

// `lives_ms`: a reply to PTTL.
std::optional<std::chrono::milliseconds> ExpiryAfter(std::chrono::milliseconds now, int64_t lives_ms) {
  if (lives_ms < 0) return std::nullopt;
  return now + std::chrono::milliseconds(std::min(lives_ms, INT64_MAX - now.count()));
}

// Of two replies to PTTL.
bool IsSameLife(int64_t first_ms, int64_t second_ms, std::chrono::milliseconds apart_max) {
  if (first_ms < 0 || second_ms < 0) return first_ms == second_ms;
  return std::abs(first_ms - second_ms) <= apart_max.count() + kSameExpiryMs;
}

// Of a reply to TIME.
std::optional<int64_t> MillisecondsOf(const RedisReply& time) {
  if (time.items.size() != 2) return std::nullopt;
  const auto seconds = redis::ParseInteger(time.items[0].text), micros = redis::ParseInteger(time.items[1].text);
  if (!seconds || !micros || !std::in_range<uint32_t>(*seconds)) return std::nullopt;
  return *seconds * 1000 + *micros / 1000;
}

// `at_ms`: the store's reply to PEXPIRETIME.
bool HasSameExpiry(const ImportedKey& key, int64_t at_ms) {
  if (!key.expiry || at_ms < 0) return !key.expiry && at_ms < 0;
  return std::abs(at_ms - key.expiry_in_store_ms) <= kSameExpiryMs;
}

// The one command that makes the key of a string or piece. Unless it replaces, it leaves a key that exists.
RedisCommand WriteOf(const ImportedKey& key, Piece piece, bool replaces, bool unfinished) {
  if (key.value.kind != RedisReply::Kind::kArray) {
    RedisCommand set{key.kind->write, key.name, key.value.text};
    if (key.expiry) set.insert(set.end(), {"PXAT", std::to_string(key.expiry_in_store_ms)});
    if (!replaces) set.emplace_back("NX");
    return set;
  }
  const bool hash = key.kind->name == "hash";
  std::vector<std::pair<std::string_view, std::string_view>> fields;
  for (size_t at = 0; at < piece.size(); at += key.kind->words)
    fields.emplace_back(piece[at].text, hash ? piece[at + 1].text : std::string_view());
  if (unfinished) fields.emplace_back(kUnfinishedMark, hash ? kUnfinishedMark : "");
  RedisCommand restore{"RESTORE", key.name, std::to_string(key.expiry ? key.expiry_in_store_ms : 0)};
  restore.push_back(DumpOfFields(hash ? redis::Kind::kHash : redis::Kind::kSet, fields));
  restore.emplace_back("ABSTTL");
  if (replaces) restore.emplace_back("REPLACE");
  return restore;
}

// By the reply to WriteOf.
void EndByReply(const RedisReply& reply, ImportedKey* key) {
  // Another client has just made the key.
  if (reply.kind == RedisReply::Kind::kNull || reply.text.starts_with("BUSYKEY"))
    return key->End(ImportedKey::Fate::kKept);
  reply.kind == RedisReply::Kind::kError ? key->End(ImportedKey::Fate::kFailed, reply.text)
                                         : key->End(ImportedKey::Fate::kWritten);
}

// Adds the elements of a later piece. `present`: the reply to HMGET of its fields; those stay that have a value.
RedisCommand AdditionOf(const ImportedKey& key, Piece piece, const RedisReply& present) {
  RedisCommand add{key.kind->write, key.name};
  for (size_t at = 0; at < piece.size(); ++at) {
    const size_t element = at / key.kind->words;
    if (element >= present.items.size() || present.items[element].kind == RedisReply::Kind::kNull)
      add.push_back(piece[at].text);
  }
  // The command needs an element.
  add.insert(add.end(), key.kind->words, kUnfinishedMark);
  return add;
}

// Removes the elements of a piece, but for the fields that a client has given another value.
RedisCommand RemovalOf(const ImportedKey& key, Piece piece, const RedisReply& present) {
  RedisCommand remove{key.kind->remove, key.name};
  for (size_t at = 0; at < piece.size(); at += key.kind->words) {
    const size_t element = at / key.kind->words;
    if (element >= present.items.size() || present.items[element].text == piece[at + 1].text)
      remove.push_back(piece[at].text);
  }
  return remove.size() > 2 ? std::move(remove) : RedisCommand{"EXISTS", key.name};
}

// With R=1 a read may show an old value. A transaction with this write reads with the quorum of a write.
RedisCommand NoChangeOf(const std::string& key) { return {"SETRANGE", key, "0", ""}; }

// `elements`: 0 for a string.
void NoteSize(int64_t bytes, int64_t elements, ImportedKey* key) {
  constexpr int64_t kPageBytes = 512 << 10, kPageElementsMax = 5000;
  key->bytes =
      static_cast<size_t>(std::clamp<int64_t>(bytes, 0, kBytesOfAllCopiers) + elements * kBytesBesideAnElement);
  if (key->kind->count.empty() || key->bytes <= kConnectionBytes) return;
  const int64_t of_one = std::max<int64_t>(bytes / std::max<int64_t>(elements, 1), 1);
  key->page_elements = static_cast<size_t>(std::clamp<int64_t>(kPageBytes / of_one, 1, kPageElementsMax));
  key->page_bytes = static_cast<size_t>(std::max(kPageBytes, of_one));
}

}  // namespace

void ImportedKey::End(Fate end, std::string why) {
  fate = end;
  reason = std::move(why);
  bytes = 0;
  std::exchange(value, {});
}

bool ImportedKey::may_have_expired() const { return expiry && (*expiry - ImportNow()).count() <= kSameExpiryMs; }

std::vector<ImportedKey*> OpenKeys(std::span<ImportedKey> keys) {
  std::vector<ImportedKey*> open;
  for (ImportedKey& key : keys) {
    if (key.open()) open.push_back(&key);
  }
  return open;
}

Status KeyCopier::Copy(int database, std::span<ImportedKey> keys) {
  database_ = database;
  if (Status read = ReadKinds(OpenKeys(keys)); !read) return read;
  if (Status read = ReadSizes(OpenKeys(keys)); !read) return read;
  while (!keys.empty()) {
    size_t count = 1, bytes = keys.front().bytes;
    while (count < keys.size() && bytes + keys[count].bytes <= kConnectionBytes) bytes += keys[count++].bytes;
    const ByteGate::Pass pass(&gates_->values, bytes);
    const Status copied = CopyValues(keys.first(count));
    for (ImportedKey& key : keys.first(count)) std::exchange(key.value, {});
    if (!copied) return copied;
    keys = keys.subspan(count);
  }
  return {};
}

bool KeyCopier::Reaches(const std::string& name) {
  return source_->Run(database_, {{"TYPE", name}}) && target_.Run(target_database(), {{"EXISTS", name}});
}

Status KeyCopier::CopyValues(std::span<ImportedKey> keys) {
  for (const auto step : {&KeyCopier::ReadValues, &KeyCopier::FindFieldsThatExpire, &KeyCopier::ConvertExpiries,
                          &KeyCopier::Compare, &KeyCopier::WriteSmall, &KeyCopier::WriteOthers}) {
    if (Status done = (this->*step)(OpenKeys(keys)); !done) return done;
  }
  return {};
}

Status KeyCopier::ReadKinds(const std::vector<ImportedKey*>& keys) {
  std::vector<RedisCommand> asks;
  asks.reserve(keys.size());
  for (const ImportedKey* key : keys) asks.push_back({"TYPE", key->name});
  const auto types = source_->Run(database_, asks);
  if (!types) return Fail(types.error());
  for (size_t i = 0; i < keys.size(); ++i) {
    const RedisReply& type = (*types)[i];
    keys[i]->kind = KindNamed(type.text);
    if (type.kind != RedisReply::Kind::kText) {
      keys[i]->End(type.text.starts_with("NOPERM") ? ImportedKey::Fate::kForbidden : ImportedKey::Fate::kFailed,
                   Unexpected("TYPE", type));
    } else if (keys[i]->kind == nullptr) {
      keys[i]->End(type.text == "none" ? ImportedKey::Fate::kGone : ImportedKey::Fate::kUnsupported,
                   type.text == "zset" ? "sorted set" : type.text);
    }
  }
  return {};
}

Status KeyCopier::ReadSizes(const std::vector<ImportedKey*>& keys) {
  std::vector<RedisCommand> asks;
  for (const ImportedKey* key : keys) {
    if (key->kind->count.empty()) {
      asks.push_back({"STRLEN", key->name});
    } else {
      asks.insert(asks.end(), {{"MEMORY", "USAGE", key->name, "SAMPLES", "0"}, {key->kind->count, key->name}});
    }
  }
  const auto sizes = source_->Run(database_, asks);
  if (!sizes) return Fail(sizes.error());
  auto next = sizes->begin();
  std::vector<SharedSource::NamedKey> unknown;
  std::vector<std::pair<ImportedKey*, int64_t>> elements_of_unknown;
  for (ImportedKey* key : keys) {
    const RedisReply& bytes = *next++;
    const int64_t elements = key->kind->count.empty() ? 0 : std::clamp<int64_t>((next++)->number, 0, INT32_MAX);
    NoteSize(bytes.number, elements, key);
    if (bytes.kind != RedisReply::Kind::kError || elements == 0) continue;
    unknown.push_back({key->kind, key->name});
    elements_of_unknown.emplace_back(key, elements);
  }
  const auto means = source_->SampleElementBytes(database_, unknown);
  if (!means) return Fail(means.error());
  auto mean = means->begin();
  for (const auto& [key, elements] : elements_of_unknown) NoteSize(*mean++ * elements, elements, key);
  return AddSizesInStore(keys);
}

Status KeyCopier::AddSizesInStore(const std::vector<ImportedKey*>& keys) {
  std::vector<RedisCommand> asks;
  asks.reserve(keys.size());
  for (const ImportedKey* key : keys)
    asks.push_back({key->kind->count.empty() ? "STRLEN" : key->kind->count, key->name});
  const auto sizes = target_.Run(target_database(), asks);
  if (!sizes) return Fail(sizes.error());
  for (size_t i = 0; i < keys.size(); ++i) {
    const auto size = static_cast<size_t>(std::clamp<int64_t>((*sizes)[i].number, 0, kBytesOfAllCopiers));
    keys[i]->bytes = std::max(keys[i]->bytes, keys[i]->kind->count.empty() ? size : size * kBytesBesideAnElement);
  }
  return {};
}

Status KeyCopier::ReadValues(const std::vector<ImportedKey*>& keys) {
  const auto began = ImportNow();
  std::vector<ImportedKey*> left = keys;
  for (int reads = 0; reads < kReadsPerKeyMax && !left.empty(); ++reads) {
    auto changed = ReadValuesOnce(left);
    if (!changed) return Fail(changed.error());
    left = *std::move(changed);
  }
  for (ImportedKey* key : left)
    key->End(ImportedKey::Fate::kFailed,
             fmt::format("clients have changed its expiry during each of {} reads", kReadsPerKeyMax));
  return CorrectLateExpiries(keys, ImportNow() - began);
}

Result<std::vector<ImportedKey*>> KeyCopier::ReadValuesOnce(const std::vector<ImportedKey*>& keys) {
  std::vector<RedisCommand> reads;
  std::vector<std::optional<RedisReply>> from_pages(keys.size());
  size_t bytes = 0;
  for (size_t i = 0; i < keys.size(); ++i) {
    const ImportedKey& key = *keys[i];
    if (key.page_elements != 0) {
      const ByteGate::Pass pass(&gates_->replies_of_source, key.page_bytes);
      auto value = key.page_elements == 1 && key.kind->name == "hash"
                       ? source_->ReadByFields(database_, key.name)
                       : source_->ReadInPages(database_, *key.kind, key.name, key.page_elements);
      if (!value) return Fail(value.error());
      from_pages[i] = *std::move(value);
    }
    if (!from_pages[i]) {
      // MULTI would need a further right.
      reads.insert(reads.end(), {{"PTTL", key.name}, {key.kind->read, key.name}});
      bytes += key.bytes;
    }
    reads.push_back({"PTTL", key.name});
  }
  const ByteGate::Pass pass(&gates_->replies_of_source, bytes);
  const auto asked = ImportNow();
  auto replies = source_->Run(database_, reads);
  if (!replies) return Fail(replies.error());
  const auto now = ImportNow();
  std::vector<ImportedKey*> changed;
  auto next = replies->begin();
  for (size_t i = 0; i < keys.size(); ++i) {
    ImportedKey& key = *keys[i];
    std::optional<RedisReply>& paged = from_pages[i];
    const RedisReply& lived = *next++;
    RedisReply& value = paged ? *paged : *next++;
    const RedisReply& lives = paged ? lived : *next++;
    if (!IsValue(*key.kind, value)) {
      key.End(ImportedKey::Fate::kFailed, Unexpected(key.kind->read, value));
    } else if (lives.kind != RedisReply::Kind::kNumber) {
      key.End(ImportedKey::Fate::kFailed, Unexpected("PTTL", lives));
    } else if (IsAbsent(value) || lives.number == -2) {
      key.End(ImportedKey::Fate::kGone);
    } else if (IsHyperLogLog(value.text)) {
      key.End(ImportedKey::Fate::kUnsupported, "HyperLogLog");
    } else if (!IsSameLife(lived.number, lives.number, now - asked)) {
      changed.push_back(&key);
    } else {
      key.value = std::move(value);
      key.expiry = ExpiryAfter(now, lives.number);
    }
  }
  return changed;
}

Status KeyCopier::CorrectLateExpiries(std::vector<ImportedKey*> keys, std::chrono::milliseconds late_by_max) {
  if (late_by_max.count() < kSameExpiryMs / 4) return {};
  std::erase_if(keys, [](const ImportedKey* key) { return !key->open() || !key->expiry; });
  std::vector<RedisCommand> asks;
  asks.reserve(keys.size());
  for (const ImportedKey* key : keys) asks.push_back({"PTTL", key->name});
  const auto times = source_->Run(database_, asks);
  if (!times) return Fail(times.error());
  const auto now = ImportNow();
  for (size_t i = 0; i < keys.size(); ++i) {
    const RedisReply& lives = (*times)[i];
    std::optional<std::chrono::milliseconds>& expiry = keys[i]->expiry;
    const auto exact = ExpiryAfter(now, lives.number);
    if (lives.number == -2) {
      keys[i]->End(ImportedKey::Fate::kGone);
    } else if (lives.kind == RedisReply::Kind::kNumber && exact && expiry && *expiry - *exact <= late_by_max) {
      expiry = std::min(*expiry, *exact);
    }
  }
  return {};
}

Status KeyCopier::FindFieldsThatExpire(const std::vector<ImportedKey*>& keys) {
  for (ImportedKey* key : keys) {
    for (int reads = 1; key->open() && key->kind->name == "hash"; ++reads) {
      const auto gone = GoneFieldsOf(key);
      if (!gone) return Fail(gone.error());
      if (!key->open() || std::ranges::count(*gone, true) == 0) break;
      // Such a field may have expired, and would stay in the store for good. Or a client has put another in its place.
      DropElements(*key->kind, *gone, &key->value);
      if (!key->value.items.empty() && (reads == kReadsPerKeyMax || key->page_elements != 0)) break;
      if (reads == kReadsPerKeyMax) {
        key->End(ImportedKey::Fate::kFailed,
                 fmt::format("clients have replaced all its fields during {} reads", reads));
      } else if (Status read = ReadValues({key}); !read) {
        return read;
      }
    }
  }
  return {};
}

Result<std::vector<bool>> KeyCopier::GoneFieldsOf(ImportedKey* hash) {
  std::vector<bool> gone;
  for (const Piece piece : PiecesOf(*hash->kind, hash->value.items)) {
    if (!fields_can_expire_ || !hash->open()) break;
    RedisCommand ask{"HPTTL", hash->name, "FIELDS", std::to_string(piece.size() / 2)};
    for (size_t at = 0; at < piece.size(); at += 2) ask.push_back(piece[at].text);
    const auto replies = source_->Run(database_, {ask});
    if (!replies) return Fail(replies.error());
    const RedisReply& times = replies->front();
    if (times.kind == RedisReply::Kind::kError && times.text.starts_with("ERR unknown command")) {
      fields_can_expire_ = false;
    } else if (times.kind != RedisReply::Kind::kArray || times.items.size() != piece.size() / 2) {
      hash->End(ImportedKey::Fate::kFailed, Unexpected("HPTTL", times));
    } else if (std::ranges::any_of(times.items, [](const RedisReply& time) { return time.number >= 0; })) {
      hash->End(ImportedKey::Fate::kFieldsExpire,
                "not copied: it has fields with a time to live, which is supported only for whole keys");
    }
    for (const RedisReply& time : times.items) gone.push_back(time.number == -2);
  }
  return gone;
}

Status KeyCopier::ConvertExpiries(const std::vector<ImportedKey*>& keys) {
  constexpr int kReadingsMax = 5;
  if (std::ranges::none_of(keys, [](const ImportedKey* key) { return key->expiry.has_value(); })) return {};
  // Of the store's clock. Each reading is too great by the time until the node runs the command.
  int64_t ahead_ms = INT64_MAX;
  for (int reading = 0; reading < kReadingsMax; ++reading) {
    const auto asked = ImportNow();
    const auto replies = target_.Run(target_database(), {{"TIME"}});
    if (!replies) return Fail(replies.error());
    const std::optional<int64_t> now_ms = MillisecondsOf(replies->front());
    if (!now_ms) return Fail(Errc::kCorrupt, Unexpected("TIME", replies->front()));
    ahead_ms = std::min(ahead_ms, *now_ms - asked.count());
    if ((ImportNow() - asked).count() < kSameExpiryMs / 4) break;
  }
  for (ImportedKey* key : keys) {
    if (key->expiry && __builtin_add_overflow(key->expiry->count(), ahead_ms, &key->expiry_in_store_ms))
      key->expiry_in_store_ms = INT64_MAX;
  }
  return {};
}

// The reads of each key share a transaction with NoChangeOf.
Result<std::vector<RedisReply>> KeyCopier::ReadToCompare(const std::vector<RedisCommand>& reads) {
  std::vector<RedisCommand> commands;
  std::vector<size_t> counts;  // Of the reads of each key.
  for (size_t i = 0; i < reads.size(); ++i) {
    const std::string& key = reads[i][1];
    if (i == 0 || key != reads[i - 1][1]) {
      commands.insert(commands.end(), {{"MULTI"}, NoChangeOf(key)});
      counts.push_back(0);
    }
    commands.push_back(reads[i]);
    ++counts.back();
    if (i + 1 == reads.size() || key != reads[i + 1][1]) commands.push_back({"EXEC"});
  }
  auto replies = target_.Run(target_database(), commands);
  if (!replies) return replies;
  std::vector<RedisReply> found;
  auto next = replies->begin();
  for (const size_t count : counts) {
    const auto end = next + static_cast<ptrdiff_t>(count) + 3;
    // A command that was not queued tells more than EXEC.
    const auto is_error = [](const RedisReply& reply) { return reply.kind == RedisReply::Kind::kError; };
    RedisReply& all = *std::find_if(std::exchange(next, end), std::prev(end), is_error);
    for (size_t i = 1; i <= count; ++i) found.push_back(all.items.size() == count + 1 ? std::move(all.items[i]) : all);
  }
  return found;
}

Status KeyCopier::Compare(const std::vector<ImportedKey*>& keys) {
  std::vector<RedisCommand> reads;
  for (const ImportedKey* key : keys) {
    reads.insert(reads.end(), {{key->kind->read, key->name}, {"PEXPIRETIME", key->name}});
    if (!key->kind->has.empty()) reads.push_back({key->kind->has, key->name, kUnfinishedMark});
  }
  auto replies = ReadToCompare(reads);
  if (!replies) return Fail(replies.error());
  // The limit that a large value meets fails the other reads of its transaction, too.
  for (size_t i = 0; i < reads.size(); ++i) {
    const bool follows_value = i > 0 && reads[i][1] == reads[i - 1][1];
    const RedisReply& reply = (*replies)[i];
    if (!follows_value || reply.kind != RedisReply::Kind::kError || reply.text.starts_with("WRONGTYPE")) continue;
    auto alone = ReadToCompare({reads[i]});
    if (!alone) return Fail(alone.error());
    (*replies)[i] = std::move(alone->front());
  }
  auto next = replies->begin();
  for (ImportedKey* key : keys) {
    const RedisReply& value = *next++;
    const RedisReply& expiry = *next++;
    const bool unfinished = !key->kind->has.empty() && (next++)->number == 1;
    key->resumed = unfinished && !replaces();
    if (IsAbsent(value) || unfinished) continue;
    const bool other_kind = value.kind == RedisReply::Kind::kError && value.text.starts_with("WRONGTYPE");
    Result<std::optional<bool>> same = std::nullopt;
    if (other_kind || IsValue(*key->kind, value)) {
      same = SameValue(*key->kind, key->value, value);
    } else if (!key->kind->has.empty() && expiry.kind == RedisReply::Kind::kNumber && expiry.number != -2) {
      same = HasSamePieces(*key);
    }
    if (!same) return Fail(same.error());
    CompareWith(*same, value, expiry, key);
  }
  return {};
}

Result<std::optional<bool>> KeyCopier::HasSamePieces(const ImportedKey& key) {
  const KindOfValue& kind = *key.kind;
  const auto count = ReadToCompare({{kind.count, key.name}});
  if (!count) return Fail(count.error());
  if (count->front().kind != RedisReply::Kind::kNumber) return std::nullopt;
  if (static_cast<size_t>(count->front().number) != key.value.items.size() / kind.words) return false;
  const bool hash = kind.words == 2;
  for (const Piece piece : PiecesOf(kind, key.value.items)) {
    RedisCommand ask{hash ? "HMGET" : "SMISMEMBER", key.name};
    for (size_t at = 0; at < piece.size(); at += kind.words) ask.push_back(piece[at].text);
    const auto replies = ReadToCompare({ask});
    if (!replies) return Fail(replies.error());
    const std::vector<RedisReply>& found = replies->front().items;
    if (found.size() != piece.size() / kind.words) return std::nullopt;
    for (size_t i = 0; i < found.size(); ++i) {
      const RedisReply& one = found[i];
      if (hash ? one.kind != RedisReply::Kind::kText || one.text != piece[2 * i + 1].text : one.number != 1)
        return false;
    }
  }
  return true;
}

void KeyCopier::CompareWith(std::optional<bool> same_value, const RedisReply& value, const RedisReply& expiry,
                            ImportedKey* key) const {
  const bool readable = same_value.has_value();
  const bool known = readable && expiry.kind == RedisReply::Kind::kNumber;
  if (known && same_value == true && HasSameExpiry(*key, expiry.number))
    return key->End(key->sent ? ImportedKey::Fate::kWritten : ImportedKey::Fate::kUnchanged);
  if (replaces()) return;
  if (known) return key->End(ImportedKey::Fate::kKept);
  key->End(ImportedKey::Fate::kFailed,
           readable ? Unexpected("PEXPIRETIME", expiry) : Unexpected(key->kind->read, value));
}

Status KeyCopier::WriteSmall(const std::vector<ImportedKey*>& keys) {
  std::vector<RedisCommand> writes;
  std::vector<ImportedKey*> small;
  for (ImportedKey* key : keys) {
    if (key->resumed || PiecesOf(*key->kind, key->value.items).size() > 1) continue;
    key->sent = true;
    writes.push_back(WriteOf(*key, key->value.items, replaces(), /*unfinished=*/false));
    small.push_back(key);
  }
  const auto replies = target_.Run(target_database(), writes);
  if (!replies) return Fail(replies.error());
  for (size_t i = 0; i < small.size(); ++i) EndByReply((*replies)[i], small[i]);
  return {};
}

Status KeyCopier::WriteOthers(const std::vector<ImportedKey*>& keys) {
  for (ImportedKey* key : keys) {
    key->sent = true;
    const Status written = WritePieces(key);
    if (written) continue;
    if (written.error().code != Errc::kCorrupt && written.error().code != Errc::kConflict) return written;
    key->End(ImportedKey::Fate::kFailed, written.error().message);
  }
  return {};
}

Status KeyCopier::WritePieces(ImportedKey* key) {
  const std::vector<Piece> pieces = PiecesOf(*key->kind, key->value.items);
  size_t done = 0;
  if (!key->resumed) {
    if (target_database() >= redis::kFirstConsistentDatabase || gates_->first_databases_are_consistent) {
      if (Status fits = CheckFitsConsistentDatabase(*key); !fits) return fits;
    }
    // It is not repeated: only a new comparison tells an earlier attempt from a client.
    const auto first = target_.Run(target_database(), {WriteOf(*key, pieces[done++], replaces(), /*unfinished=*/true)});
    if (!first) return Fail(first.error());
    if (first->front().kind != RedisReply::Kind::kText) {
      EndByReply(first->front(), key);
      return {};
    }
  }
  for (; done < pieces.size(); ++done) {
    Status added = ChangePiece(*key, pieces[done], AdditionOf);
    if (added) continue;
    if (added.error().code != Errc::kCorrupt && added.error().code != Errc::kTooLarge) return added;
    const bool removed = TakeBack(*key, std::span(pieces).first(done));
    // That nothing was written is true only of the last piece.
    const std::string& refusal = added.error().message;
    return Fail(Errc::kCorrupt,
                refusal.substr(0, refusal.find("; nothing was written")) +
                    (removed ? "; the key is not in the store now" : "; a part of the key is in the store"));
  }
  if (Status finished = Finish(*key); !finished) return finished;
  // The earlier pieces are from an earlier read of the source.
  if (key->resumed && !key->may_have_expired()) {
    if (Status compared = Compare({key}); !compared) return compared;
  }
  if (key->open()) key->End(ImportedKey::Fate::kWritten);
  return {};
}

Status KeyCopier::ChangePiece(const ImportedKey& key, Piece piece,
                              RedisCommand (*change)(const ImportedKey&, Piece, const RedisReply&)) {
  RedisCommand ask;
  if (key.kind->name == "hash") {
    ask = {"HMGET", key.name};
    for (size_t at = 0; at < piece.size(); at += 2) ask.push_back(piece[at].text);
  }
  return WriteUnfinished(
      key, ask, [&](const RedisReply& present) { return std::vector<RedisCommand>(1, change(key, piece, present)); });
}

bool KeyCopier::TakeBack(const ImportedKey& key, std::span<const Piece> pieces) {
  const auto remove = [&](Piece piece) { return ChangePiece(key, piece, RemovalOf).has_value(); };
  const auto remove_mark = [&key](const RedisReply& count) {
    // DEL would need a permission that an import does not have.
    const RedisCommand removal{key.kind->remove, key.name, kUnfinishedMark};
    return std::vector<RedisCommand>(count.number == 1 ? 1 : 0, removal);
  };
  return std::ranges::all_of(pieces, remove) && WriteUnfinished(key, {key.kind->count, key.name}, remove_mark);
}

Status KeyCopier::Finish(const ImportedKey& key) {
  const auto count = Retries(import_.retry).Run([&] { return ReadToCompare({{key.kind->count, key.name}}); });
  if (!count) return Fail(count.error());
  if (const RedisReply* error = FirstError(*count)) return Fail(Errc::kCorrupt, error->text);
  if (!key.may_have_expired() && std::cmp_less_equal(count->front().number, key.value.items.size() / key.kind->words)) {
    return Fail(Errc::kConflict, "another client removed elements while the key was written; import it again");
  }
  const auto done = Retries(import_.retry).Run([&] {
    return target_.Run(target_database(), {{key.kind->remove, key.name, kUnfinishedMark}});
  });
  if (!done) return Fail(done.error());
  if (const RedisReply* error = FirstError(*done)) return Fail(Errc::kCorrupt, error->text);
  return {};
}

Status KeyCopier::WriteUnfinished(const ImportedKey& key, const RedisCommand& ask,
                                  const std::function<std::vector<RedisCommand>(const RedisReply&)>& writes) {
  std::vector<RedisCommand> reads{{key.kind->has, key.name, kUnfinishedMark}};
  if (!ask.empty()) reads.push_back(ask);
  const auto written = Retries(import_.retry).Run([&] {
    return WriteWatched(key, reads, [&](Piece found) {
      return found.front().number == 1 ? writes(found.back()) : std::vector<RedisCommand>();
    });
  });
  if (!written) return Fail(written.error());
  if (*written || key.may_have_expired()) return {};
  return Fail(Errc::kConflict, "another client removed or replaced the key while it was written");
}

Result<bool> KeyCopier::WriteWatched(const ImportedKey& key, std::vector<RedisCommand> reads,
                                     const std::function<std::vector<RedisCommand>(Piece)>& writes) {
  reads.insert(reads.begin(), RedisCommand{"WATCH", key.name});
  for (int attempt = 0; attempt < kWatchedAttemptsMax; ++attempt) {
    const auto found = target_.Run(target_database(), reads);
    if (!found) return Fail(found.error());
    const auto refusal = std::ranges::find_if(*found, [](const RedisReply& reply) {
      return reply.kind == RedisReply::Kind::kError && !reply.text.starts_with("WRONGTYPE");
    });
    std::vector<RedisCommand> step;
    if (refusal == found->end()) step = writes(Piece(*found).subspan(1));
    const bool any = !step.empty();
    // Also the decision to write nothing must rest on the latest value.
    if (!any) step.push_back(NoChangeOf(key.name));
    step.insert(step.begin(), RedisCommand{"MULTI"});
    step.push_back({"EXEC"});
    const auto replies = target_.Continue(step);
    if (!replies) return Fail(replies.error());
    if (refusal != found->end()) return Fail(Errc::kCorrupt, refusal->text);
    const RedisReply* error = FirstError(*replies);
    if (error != nullptr && (any || !error->text.starts_with("WRONGTYPE"))) return Fail(Errc::kCorrupt, error->text);
    if (replies->back().kind != RedisReply::Kind::kNull) return any;
  }
  return Fail(Errc::kConflict, "clients keep writing the key, so it may be partly imported; import it again");
}

}  // namespace dynamo::ctl

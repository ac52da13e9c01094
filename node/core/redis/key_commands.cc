// Commands for keys of any kind.
#include <utility>

#include "common/base/hash.h"
#include "common/base/text.h"
#include "node/core/redis/call.h"

namespace dynamo::redis::command {
namespace {

// DUMP and RESTORE: the kind, and the string or the fields. RENAME and COPY move values by it.
constexpr std::string_view kDumpMark = "dynamo1";

constexpr size_t kChecksumBytes = sizeof(uint64_t);

// `dump`: one that VisitDump takes.
bool HasItsChecksum(std::string_view dump) {
  const std::string_view content = dump.substr(0, dump.size() - kChecksumBytes);
  return ByteReader(dump.substr(content.size())).U64() == Checksum64(content);
}

// Calls visit(kind, name, value) for each field, or once for a string. False: it has not the layout of DumpOf.
template <class Visit>
bool VisitDump(std::string_view dump, Visit visit) {
  if (!dump.starts_with(kDumpMark) || dump.size() < kDumpMark.size() + 1 + kChecksumBytes) return false;
  const std::string_view content = dump.substr(0, dump.size() - kChecksumBytes);
  ByteReader in(content.substr(kDumpMark.size()));
  const auto kind = static_cast<Kind>(in.U8());
  if (kind > Kind::kSet) return false;
  do {
    const std::string_view name = kind == Kind::kString ? "" : in.String(), value = in.String();
    if (kind == Kind::kSet && !value.empty()) return false;
    visit(kind, name, value);
  } while (kind != Kind::kString && in.ok() && !in.at_end());
  return in.at_end();
}

// Each write has a dot of its own. Siblings come and go together with theirs, whatever nodes have forgotten since.
Bytes VersionOfKey(const Call& call) {
  Bytes version;
  ByteWriter out(&version);
  out.U8(call.key.exists() ? 1 : 0);
  for (const Sibling& sibling : call.context.object->siblings) {
    out.U64(sibling.dot.actor.value);
    out.U64(sibling.dot.counter);
  }
  if (call.context.object->siblings.empty() && call.context.reap_generation != 0) out.U64(call.context.reap_generation);
  return version;
}

}  // namespace

Bytes DumpOf(const KeyState& key) {
  Bytes content;
  ByteWriter out(&content);
  out.Raw(kDumpMark);
  out.U8(static_cast<uint8_t>(key.kind()));
  if (key.kind() == Kind::kString) out.String(key.value());
  for (const auto& [name, field] : key.fields()) {
    out.String(name);
    out.String(field.value);
  }
  out.U64(Checksum64(content));
  return content;
}

Reply Dump(Call& call) { return call.key.exists() ? Reply::Bulk(DumpOf(call.key)) : Reply::Null(); }

std::optional<uint64_t> FieldsInDump(std::string_view dump) {
  uint64_t fields = 0;
  if (!VisitDump(dump, [&](auto...) { ++fields; })) return std::nullopt;
  return fields;
}

Reply Restore(Call& call) {
  bool replace = false, absolute = false;
  for (size_t at = 4; at < call.words.size(); ++at) {
    const auto is = [&](std::string_view name) { return SameWord(call.words[at], name); };
    if (is("replace")) {
      replace = true;
    } else if (is("absttl")) {
      absolute = true;
    } else if ((!is("idletime") && !is("freq")) || ++at == call.words.size()) {
      return SyntaxError();
    } else if (!call.Integer(at)) {  // These two are for eviction, which there is not.
      return NotAnInteger();
    }
  }
  if (!replace && call.key.exists()) return Reply::Error("BUSYKEY Target key name already exists.");
  const auto time = call.Integer(2);
  if (!time) return NotAnInteger();
  int64_t expiry = *time;
  if (*time < 0 || (expiry != 0 && !absolute && __builtin_add_overflow(*time, call.now_ms(), &expiry))) {
    return Reply::Error("ERR Invalid TTL value, must be >= 0");
  }
  const std::optional<uint64_t> fields = FieldsInDump(call.words[3]);
  if (!fields || !HasItsChecksum(call.words[3])) return Reply::Error("ERR DUMP payload version or checksum are wrong");
  if (!call.step.MayAdd(*fields, call.words[3].size())) return NoMemoryForFields();
  call.key.Remove();
  VisitDump(call.words[3], [&](Kind kind, std::string_view name, std::string_view value) {
    kind == Kind::kString ? call.key.Set(Bytes(value)) : call.key.SetField(kind, Bytes(name), Bytes(value));
  });
  if (expiry != 0) call.ExpireAt(expiry);
  return Reply::Ok();
}

// Also of a value that has expired, so that no renewal on another node brings it back.
Reply Del(Call& call) {
  const bool existed = call.key.exists();
  if (existed || call.key.hides_value()) call.key.Remove();
  return Reply::Flag(existed);
}

Reply DelOlder(Call& call) {
  const std::optional<int64_t> time = call.Integer(2);
  if (!time) return NotAnInteger();
  return std::cmp_greater(call.key.latest(), *time) ? Reply::Flag(false) : Del(call);
}

Reply Exists(Call& call) { return Reply::Flag(call.key.exists()); }

Reply Type(Call& call) {
  constexpr const char* kNames[] = {"string", "hash", "set"};
  return Reply::Status(call.key.exists() ? kNames[static_cast<size_t>(call.key.kind())] : "none");
}

Reply Version(Call& call) { return Reply::Bulk(VersionOfKey(call)); }
Reply Unchanged(Call& call) { return VersionOfKey(call) == call.words[2] ? Reply::Ok() : Reply::Null(); }

// The node that runs the step has done the work.
Reply Hold(Call& /*call*/) { return Reply::Ok(); }
Reply Mark(Call& call) { return Reply::Bulk(call.key.Mark()); }
Reply RemoveMarked(Call& call) { return call.key.RemoveMarked(call.words[2]) ? Reply::Ok() : SyntaxError(); }

}  // namespace dynamo::redis::command

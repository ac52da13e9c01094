#include "node/core/redis/dump.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/hash.h"

namespace dynamo::redis {
namespace {

constexpr std::string_view kDumpMark = "dynamo1";
constexpr size_t kDumpChecksumBytes = sizeof(uint64_t);

// Refers to the bytes of a dump.
struct DumpView {
  using NamedValue = std::pair<std::string_view, std::string_view>;

  explicit DumpView(std::string_view dump) {
    VisitDump(dump, [this](Kind of, std::string_view name, std::string_view value) {
      kind = of;
      fields.emplace_back(name, value);
    });
  }
  std::optional<std::string_view> Find(std::string_view name) const {
    const auto found = std::ranges::lower_bound(fields, name, {}, &NamedValue::first);
    return found != fields.end() && found->first == name ? std::optional(found->second) : std::nullopt;
  }

  std::optional<Kind> kind;
  std::vector<NamedValue> fields;
};

// Additions come first, since the last field takes the expiry with it.
ChangesForCopy ChangesOfFields(const DumpView& before, const DumpView& now, const DumpView& copy) {
  const bool hash = now.kind == Kind::kHash;
  ChangesForCopy changes;
  Command add{hash ? "hset" : "sadd", ""}, remove{hash ? "hdel" : "srem", ""};
  const auto compare = [&](std::string_view name, std::optional<std::string_view> value) {
    const std::optional<std::string_view> had = before.Find(name), there = copy.Find(name);
    // Two increments can give the same number, so equal values on both sides are a conflict as well.
    if (value == had || (value == there && !(hash && value))) return;
    if (there != had) {
      changes.conflict = true;
      return;
    }
    (value ? add : remove).emplace_back(name);
    if (value && hash) add.emplace_back(*value);
  };
  for (const auto& [name, value] : now.fields) compare(name, value);
  for (const auto& [name, value] : before.fields) {
    if (!now.Find(name)) compare(name, std::nullopt);
  }
  for (Command* command : {&add, &remove}) {
    if (command->size() > 2) changes.commands.push_back(std::move(*command));
  }
  return changes;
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

bool VisitDump(std::string_view dump, const std::function<void(Kind, std::string_view, std::string_view)>& visit) {
  if (!dump.starts_with(kDumpMark) || dump.size() < kDumpMark.size() + 1 + kDumpChecksumBytes) return false;
  const std::string_view content = dump.substr(0, dump.size() - kDumpChecksumBytes);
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

bool HasItsChecksum(std::string_view dump) {
  const std::string_view content = dump.substr(0, dump.size() - kDumpChecksumBytes);
  return ByteReader(dump.substr(content.size())).U64() == Checksum64(content);
}

ChangesForCopy ChangesSince(const DumpedKey& before, const DumpedKey& now, const DumpedKey& copy) {
  const auto bytes_of = [](const DumpedKey& key) { return key.dump ? std::string_view(*key.dump) : ""; };
  const DumpView had(bytes_of(before)), has(bytes_of(now)), there(bytes_of(copy));
  const int64_t expires_at = copy.dump && copy.expires_at != before.expires_at ? copy.expires_at : now.expires_at;
  ChangesForCopy changes;
  if (has.kind != Kind::kString && has.kind == had.kind && (!there.kind || there.kind == has.kind)) {
    changes = ChangesOfFields(had, has, there);
  } else if (now.dump != before.dump) {
    if (copy.dump != before.dump) return {.commands = {}, .conflict = true};
    return {{{"restore", "", std::to_string(expires_at), Bytes(bytes_of(now)), "absttl", "replace"}},
            /*replaces=*/true};
  }
  if (expires_at != copy.expires_at) {
    changes.commands.push_back(expires_at == 0 ? Command{"persist", ""}
                                               : Command{"pexpireat", "", std::to_string(expires_at)});
  }
  return changes;
}

std::optional<Command> RemovalsSince(std::string_view before, std::string_view now) {
  const DumpView has(now);
  if (has.kind != Kind::kSet) return std::nullopt;
  Command remove{"srem", ""};
  VisitDump(before, [&](Kind /*kind*/, std::string_view name, std::string_view /*value*/) {
    if (!has.Find(name)) remove.emplace_back(name);
  });
  return remove.size() > 2 ? std::optional(std::move(remove)) : std::nullopt;
}

}  // namespace dynamo::redis

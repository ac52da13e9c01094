#include "operator/cluster/spec/user_spec.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "common/base/hash.h"
#include "common/base/mac.h"
#include "common/base/text.h"
#include "common/users/users.h"
#include "operator/cluster/spec/quantity.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;
namespace json = kube::json;

constexpr char kAll[] = "*";

Object GrantIn(const Object& grant) {
  Object out{{"permissions", kube::ArrayAt(grant, "permissions")}};
  if (const std::string table = StringAt(grant, "table"); !table.empty()) {
    out["on"] = Object{{"table", table}};
    return out;
  }
  const std::string type = StringAt(grant, "type"), bucket = StringAt(grant, "bucket");
  // The definition refuses new grants that leave a field out.
  const bool has_all_buckets = bucket.empty() || bucket == kAll;
  if (type.empty() || (type == kAll && has_all_buckets)) {
    out["on"] = "any";
    return out;
  }
  Object on{{"type", type}};
  if (!has_all_buckets) on["bucket"] = bucket;
  out["on"] = std::move(on);
  return out;
}

// A Secret holds 1 MiB. The rest is for what surrounds the entries, the session root, and the login of `app`.
constexpr size_t kUserBytesMax = (size_t{1} << 20) - 576;
// In the notes. No user has a capital in its name.
constexpr char kSessionRootNote[] = "sessionRoot";

json::value LineOf(const UserEntry& user) {
  Object line{{"name", user.name}};
  if (!user.password_hash.empty()) line["password_hash"] = user.password_hash;
  line["grants"] = user.grants;
  if (!user.access_keys.empty()) line["access_keys"] = user.access_keys;
  if (!user.limits.empty()) line["limits"] = user.limits;
  if (user.service_accounts.empty()) return line;
  line["service_accounts"] = user.service_accounts;
  line["session_secret"] = user.session_secret;
  return line;
}

// Nodes count brackets in strings towards the depth of the file, too.
std::string TextOf(const json::value& value) {
  std::string out;
  bool quoted = false, escaped = false;
  for (const char c : json::serialize(value)) {
    if (quoted && (c == '[' || c == '{')) {
      out += c == '[' ? "\\u005b" : "\\u007b";
    } else {
      out += c;
    }
    if (c == '"' && !escaped) quoted = !quoted;
    escaped = c == '\\' && !escaped;
  }
  return out;
}

std::string SealOf(const UserEntry& user) { return ToHex(HashOf(user.password_hash)).substr(0, 8); }

Object NoteOf(const UserEntry& user) {
  return {{"version", user.login_version}, {"uid", user.uid}, {"seal", SealOf(user)}};
}

size_t BytesOf(const UserEntry& user) {
  constexpr size_t kPunctuationBytes = 5;
  return TextOf(LineOf(user)).size() + json::serialize(NoteOf(user)).size() + user.name.size() + kPunctuationBytes;
}

// JSON is YAML.
std::string FileOf(const json::array& lines, const Object& token_issuer = {}) {
  Object file{{"users", lines}};
  if (!token_issuer.empty()) file["token_issuer"] = token_issuer;
  return TextOf(file) + "\n";
}

// The file needs a user. No password has this hash.
json::value LineOfNobody() {
  const PasswordHash none{1, "nobody", std::string(32, '\0')};
  return Object{{"name", "nobody"}, {"password_hash", ToText(none)}};
}

size_t BytesOfIssuer(const Object& issuer) { return issuer.empty() ? 0 : TextOf(issuer).size(); }

}  // namespace

const kube::Resource& DynamoUsers() {
  static const kube::Resource resource{"dynamo.internal", "v1alpha1", "DynamoUser", "dynamousers"};
  return resource;
}

const kube::Resource& DynamoBucketTypes() {
  static const kube::Resource resource{"dynamo.internal", "v1alpha1", "DynamoBucketType", "dynamobuckettypes"};
  return resource;
}

std::string UsersSecretName(const std::string& cluster) { return cluster + "-users"; }
std::string LoginSecretName(const std::string& user) { return user + "-dynamo"; }

json::array GrantsForNodes(const json::array& of_resource) {
  json::array grants;
  for (const json::value& grant : of_resource) {
    if (grant.is_object()) grants.push_back(GrantIn(grant.get_object()));
  }
  return grants;
}

json::array ServiceAccountsOf(const Object& user) {
  json::array accounts;
  for (const json::value& account : kube::ArrayAt(user, "spec.serviceAccounts")) {
    const std::string namespace_ = StringAt(account.as_object(), "namespace");
    accounts.emplace_back(kube::MakeKey(namespace_.empty() ? kube::NamespaceOf(user) : namespace_,
                                        StringAt(account.as_object(), "name")));
  }
  return accounts;
}

bool GetsLoginSecret(const Object& user) {
  return ServiceAccountsOf(user).empty() || kube::Find(user, "spec.passwordSecret") != nullptr;
}

bool IsUnknownToEarlierRelease(const Object& user) {
  const auto is_new = [](const json::value& grant) {
    return grant.is_object() &&
           (grant.get_object().contains("table") ||
            std::ranges::count(kube::ArrayAt(grant.get_object(), "permissions"), json::value("dynamodb.put")) > 0);
  };
  return !ServiceAccountsOf(user).empty() || std::ranges::any_of(kube::ArrayAt(user, "spec.grants"), is_new);
}

Object LimitsForNodes(const Object& user) {
  Object limits;
  if (const json::value* requests = kube::Find(user, "spec.limits.requestsPerSecond"))
    limits["requests_per_second"] = *requests;
  if (const json::value* bytes = kube::Find(user, "spec.limits.bytesPerSecond")) {
    const std::optional<int64_t> parsed = bytes->is_string() ? ParseBytes(bytes->get_string()) : std::nullopt;
    limits["bytes_per_second"] = parsed ? json::value(*parsed) : *bytes;
  }
  return limits;
}

std::set<std::string> DoubtsAbout(const json::array& grants, const admin::Topology* ring) {
  constexpr int kRedisDatabases = 16, kFirstConsistentDatabase = 100;
  std::set<std::string> doubts;
  for (const json::value& each : grants) {
    if (!each.is_object()) continue;
    const Object& grant = each.get_object();
    const std::string type(Trimmed(StringAt(grant, "type"))), bucket = StringAt(grant, "bucket");
    if (type.empty() || type == kAll) continue;
    // The first CreateTable creates the type for tables.
    if (ring != nullptr && type != "tables" && std::ranges::count(ring->types, type, &admin::Topology::Type::name) == 0)
      doubts.insert(fmt::format("the cluster has no bucket type {}", type));
    for (const char* name :
         {"dynamodb.read", "dynamodb.put", "dynamodb.write", "dynamodb.manage", "dynamodb.replicate"}) {
      if (type != "tables" && std::ranges::count(kube::ArrayAt(grant, "permissions"), json::value(name)) > 0)
        doubts.insert(fmt::format("{} needs a grant on the type tables", name));
    }
    if (bucket.empty() || bucket == kAll) continue;
    const int database = IntegerIn<int>(bucket).value_or(-1);
    const int first = type == kConsistentRedisType ? kFirstConsistentDatabase : 0, last = first + kRedisDatabases - 1;
    const bool is_database = database >= first && database <= last && std::to_string(database) == bucket;
    if (SameWord(bucket, "any")) {
      doubts.insert(fmt::format(R"("{}" is the name of one bucket: write "*" for all)", bucket));
    } else if (type == "tables" && bucket.find_first_of("*:") != std::string::npos) {
      doubts.insert(fmt::format("\"{}\" is not the name of a table; only the field table takes a prefix", bucket));
    } else if (Trimmed(bucket) != bucket) {
      doubts.insert(fmt::format("the blanks in \"{}\" are part of the bucket's name", bucket));
    } else if ((type == kRedisType || type == kConsistentRedisType) && !is_database) {
      doubts.insert(fmt::format(R"("{}" is no database of Redis, which are "{}" to "{}" in the type {})", bucket, first,
                                last, type));
    }
    for (const char* name : {"riak_kv.list_buckets", "riak_core.get_bucket_type", "riak_core.set_bucket_type"}) {
      if (std::ranges::count(kube::ArrayAt(grant, "permissions"), json::value(name)) > 0)
        doubts.insert(fmt::format(R"({} needs a grant with bucket: "*")", name));
    }
  }
  return doubts;
}

UserTable::UserTable(std::string_view file, std::string_view notes, const std::vector<Object>& users) {
  std::map<std::string, std::string> uids;
  for (const Object& user : users) uids[kube::NameOf(user)] = kube::UidOf(user);
  const Object written = kube::ParseObject(file).value_or(Object{}),
               noted = kube::ParseObject(notes).value_or(Object{});
  if (const json::value* issuer = written.if_contains("token_issuer"); issuer != nullptr && issuer->is_object())
    token_issuer_ = issuer->get_object();
  bytes_ = BytesOfIssuer(token_issuer_);
  session_root_ = StringAt(noted, kSessionRootNote);
  for (const json::value& each : kube::ArrayAt(written, "users")) {
    if (!each.is_object()) continue;
    const Object& line = each.get_object();
    const std::string name = StringAt(line, "name");
    const json::value* note = noted.if_contains(name);
    if (note == nullptr || !note->is_object()) continue;
    UserEntry user{name,
                   StringAt(line, "password_hash"),
                   kube::ArrayAt(line, "grants"),
                   StringAt(note->get_object(), "uid"),
                   StringAt(note->get_object(), "version"),
                   kube::ArrayAt(line, "access_keys")};
    if (const json::value* limits = line.if_contains("limits"); limits != nullptr && limits->is_object())
      user.limits = limits->get_object();
    user.service_accounts = kube::ArrayAt(line, "service_accounts");
    user.session_secret = StringAt(line, "session_secret");
    // A new resource inherits neither password nor grants from an earlier one of the same name.
    const auto uid = uids.find(name);
    const bool has_resource = uid != uids.end() && (user.uid.empty() || user.uid == uid->second);
    if (!has_resource && user.uid != kBuiltInUid) continue;
    // A hash that was edited by hand is made again from the user's Secret.
    if (const std::string seal = StringAt(note->get_object(), "seal"); !seal.empty() && seal != SealOf(user)) continue;
    bytes_ += BytesOf(user);
    users_[name] = std::move(user);
  }
}

const UserEntry* UserTable::Find(const std::string& name) const {
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : &found->second;
}

size_t UserTable::BytesWith(const UserEntry& user) const {
  const UserEntry* before = Find(user.name);
  return bytes_ + BytesOf(user) - (before == nullptr ? 0 : BytesOf(*before));
}

Status UserTable::Check(const UserEntry& user) const {
  const UserEntry* before = Find(user.name);
  const size_t bytes = BytesWith(user);
  if (bytes > kUserBytesMax && bytes > bytes_) {
    return Fail(Errc::kTooLarge,
                fmt::format("the users of the cluster would take {} bytes together; their Secret holds {}", bytes,
                            kUserBytesMax));
  }
  if (before == nullptr || before->grants != user.grants || before->access_keys != user.access_keys ||
      before->limits != user.limits || before->service_accounts != user.service_accounts ||
      user.password_hash.empty()) {
    if (const auto parsed = Users::Parse(FileOf(json::array(1, LineOf(user))), "grants"); !parsed)
      return Fail(parsed.error());
  }
  return {};
}

Status UserTable::Set(UserEntry user) {
  if (Status allowed = Check(user); !allowed) return allowed;
  bytes_ = BytesWith(user);
  UserEntry& entry = users_[user.name];
  entry = std::move(user);
  return {};
}

void UserTable::Remove(const std::string& name) {
  if (const UserEntry* const user = Find(name)) bytes_ -= BytesOf(*user);
  users_.erase(name);
}

std::string UserTable::SessionSecretOf(const std::string& name) {
  if (session_root_.empty()) session_root_ = DrawSecret();
  const auto tag = MacKey(session_root_).SignInFull(name);
  return Base64Encode({reinterpret_cast<const char*>(tag.data()), tag.size()});
}

Status UserTable::SetTokenIssuer(Object issuer) {
  if (issuer == token_issuer_) return {};
  const size_t bytes = bytes_ + BytesOfIssuer(issuer) - BytesOfIssuer(token_issuer_);
  if (bytes > kUserBytesMax) return Fail(Errc::kTooLarge, "the Secret of the users has no room for the issuer's keys");
  if (const auto parsed = Users::Parse(FileOf(json::array(1, LineOfNobody()), issuer), "issuer"); !parsed)
    return Fail(parsed.error());
  bytes_ = bytes;
  token_issuer_ = std::move(issuer);
  return {};
}

std::string UserTable::File() const {
  json::array lines;
  for (const auto& [name, user] : users_) lines.push_back(LineOf(user));
  if (lines.empty()) lines.push_back(LineOfNobody());
  const bool needs_issuer =
      std::ranges::any_of(users_, [](const auto& each) { return !each.second.service_accounts.empty(); });
  return FileOf(lines, needs_issuer ? token_issuer_ : Object{});
}

std::string UserTable::Notes() const {
  Object notes;
  for (const auto& [name, user] : users_) notes[name] = NoteOf(user);
  if (!session_root_.empty()) notes[kSessionRootNote] = session_root_;
  return json::serialize(notes);
}

}  // namespace dynamo::op

// Parser of auth-users-file. Structure: users -> name, password_hash or password, access_keys -> id, secret,
// service_accounts, session_secret, grants -> permissions, on, limits -> requests_per_second, bytes_per_second;
// token_issuer -> issuer, audience, keys, session_seconds.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <initializer_list>
#include <utility>

#include "common/base/text.h"
#include "common/base/units.h"
#include "common/users/users.h"
#include "common/yaml/load.h"

namespace dynamo {
namespace {

constexpr char kTypeNameLetters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

constexpr std::string_view kTypeOfTables = "tables";
constexpr std::string_view kPlaceholder = "use-the-output-of-dynamoctl-access-key";  // In the manual.

bool IsOfTables(Permission permission) { return PermissionName(permission).starts_with("dynamodb."); }
bool IsOfObjects(Permission permission) { return PermissionName(permission).starts_with("riak_kv."); }

bool CanNameTable(std::string_view name) {
  return name.size() >= 3 && name.size() <= 255 &&
         name.find_first_not_of(std::string(kTypeNameLetters) + '.') == std::string_view::npos;
}

// "NAMESPACE/NAME".
bool CanNameServiceAccount(std::string_view name) {
  return std::ranges::count(name, '/') == 1 && !name.starts_with('/') && !name.ends_with('/') &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-./") == std::string_view::npos;
}

// As a shell, Kubernetes or a template would have replaced it.
bool IsUnexpandedVariable(std::string_view text) {
  const auto encloses = [text](std::string_view open, std::string_view close) {
    return text.find(close, text.find(open)) != std::string_view::npos;
  };
  return encloses("${", "}") || encloses("$(", ")") || encloses("{{", "}}") ||
         (text.size() > 1 && text.starts_with('$') &&
          text.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_", 1) == std::string_view::npos);
}

// U+0300 to U+033F, as text that is copied from a PDF file or a file name of macOS can have them.
bool HasSeparateAccent(std::string_view utf8) { return utf8.find('\xCC') != std::string_view::npos; }

// Parses one file; its name is part of the error messages.
class Reader {
 public:
  explicit Reader(const std::string& file) : file_(file) {}

  // Warnings of the last ReadUsers.
  std::vector<std::string> TakeDoubts() { return std::move(doubts_); }

  Result<std::vector<User>> ReadUsers(const YAML::Node& root) {
    if (auto map = CheckMap(root, "the file", {"users", "token_issuer"}); !map) return Fail(map.error());
    const YAML::Node list = root["users"];
    if (!list || !list.IsSequence() || list.size() == 0)
      return Wrong(root, "users: expected a list of at least one user");
    std::vector<User> users;
    for (const YAML::Node& node : list) {
      auto user = ReadUser(node);
      if (!user) return Fail(user.error());
      if (std::ranges::find(users, user->name, &User::name) != users.end()) {
        return Wrong(node, fmt::format("user \"{}\" is defined twice", user->name));
      }
      users.push_back(std::move(*user));
    }
    return users;
  }

  // nullopt: the file has none.
  Result<std::optional<TokenIssuer>> ReadTokenIssuer(const YAML::Node& root) const {
    const YAML::Node node = root["token_issuer"];
    if (!node) return std::nullopt;
    if (auto map = CheckMap(node, "token_issuer", {"issuer", "audience", "keys", "session_seconds"}); !map)
      return Fail(map.error());
    const auto name = ReadName(node, "issuer");
    if (!name) return Fail(name.error());
    const auto audience = ReadName(node, "audience");
    if (!audience) return Fail(audience.error());
    auto keys = ReadTokenKeys(node);
    if (!keys) return Fail(keys.error());
    TokenIssuer issuer{*name, *audience, *std::move(keys)};
    const YAML::Node seconds = node["session_seconds"];
    if (!seconds) return issuer;
    issuer.session_seconds = seconds.IsScalar() ? IntegerIn<int64_t>(Trimmed(seconds.Scalar())).value_or(0) : 0;
    if (issuer.session_seconds >= 1 && issuer.session_seconds <= TokenIssuer::kSessionSecondsMax) return issuer;
    return Wrong(node, "session_seconds: expected a whole number from 1 to 3600");
  }

 private:
  tl::unexpected<Error> Wrong(const YAML::Node& at, const std::string& what) const {
    return Fail(YamlErrorAt(file_, at.Mark(), what));
  }

  // Checks that `node` is a map of these fields, each at most once.
  Status CheckMap(const YAML::Node& node, const char* of, std::initializer_list<std::string_view> fields) const {
    if (!node.IsMap()) return Wrong(node, fmt::format("{}: expected lines of the form \"name: value\"", of));
    std::set<std::string> seen;
    for (const auto& entry : node) {
      if (!entry.first.IsScalar()) return Wrong(entry.first, fmt::format("{}: expected the name of a field", of));
      if (Status plain = CheckIsNoMergeKey(entry.first, file_); !plain) return plain;
      const std::string& name = entry.first.Scalar();
      if (std::ranges::find(fields, name) == fields.end()) {
        // Beside a password, a typing error makes the password a field. The operator shows these errors in conditions.
        const bool secret = std::ranges::count(fields, "password") + std::ranges::count(fields, "secret") > 0;
        return Wrong(entry.first, secret ? fmt::format("{}: unknown field; expected {}", of, fmt::join(fields, ", "))
                                         : fmt::format("{}: unknown field \"{}\"", of, name));
      }
      if (!seen.insert(name).second) return Wrong(entry.first, fmt::format("{}: \"{}\" is given twice", of, name));
    }
    return {};
  }

  // Reads a string that must not be empty.
  Result<std::string> ReadText(const YAML::Node& map, const char* field) const {
    const YAML::Node value = map[field];
    if (!value || !value.IsScalar() || value.Scalar().empty()) {
      return Wrong(value && !value.IsNull() ? value : map, fmt::format("{}: expected a string", field));
    }
    return value.Scalar();
  }

  // Reads a name without invisible characters at its ends.
  Result<std::string> ReadName(const YAML::Node& map, const char* field) const {
    auto text = ReadText(map, field);
    if (!text) return text;
    auto name = ReadWord(*text);
    if (!name) return Wrong(map[field], fmt::format("{}: {}", field, name.error().message));
    if (name->empty()) return Wrong(map[field], fmt::format("{}: expected a string", field));
    return name;
  }

  Result<std::vector<std::string>> ReadTokenKeys(const YAML::Node& issuer) const {
    const YAML::Node list = issuer["keys"];
    if (!list || !list.IsSequence() || list.size() == 0)
      return Wrong(issuer, "keys: expected the list of keys that /openid/v1/jwks of the issuer has");
    std::vector<std::string> keys;
    for (const YAML::Node& key : list) {
      boost::json::object fields;
      for (const char* field : {"kty", "n", "e", "crv", "x", "y"}) {
        if (key.IsMap() && key[field]) fields[field] = Trimmed(key[field].Scalar());
      }
      keys.push_back(serialize(fields));
      if (const Status usable = CheckTokenKey(keys.back()); !usable)
        return Wrong(key, "keys: " + usable.error().message);
    }
    return keys;
  }

  Result<User> ReadUser(const YAML::Node& node) {
    if (auto map = CheckMap(node, "a user",
                            {"name", "password", "password_hash", "access_keys", "service_accounts", "session_secret",
                             "grants", "limits"});
        !map) {
      return Fail(map.error());
    }
    User user;
    auto name = ReadName(node, "name");
    if (!name) return Fail(name.error());
    // In HTTP basic authentication, the first colon ends the name.
    if (name->find(':') != std::string::npos) return Wrong(node["name"], "name: must not contain a colon");
    user.name = std::move(*name);
    if (Status read = ReadAccessKeys(node, &user); !read) return Fail(read.error());
    if (Status read = ReadServiceAccounts(node, &user); !read) return Fail(read.error());
    if (Status read = ReadLimits(node, &user.limits); !read) return Fail(read.error());
    auto password = ReadPassword(node, user.name);
    if (!password) return Fail(password.error());
    user.password = std::move(*password);
    const YAML::Node grants = node["grants"];
    if (!grants) return user;
    if (!grants.IsSequence()) return Wrong(grants.IsNull() ? node : grants, "grants: expected a list");
    for (const YAML::Node& item : grants) {
      auto grant = ReadGrant(item);
      if (!grant) return Fail(grant.error());
      user.grants.push_back(std::move(*grant));
    }
    return user;
  }

  Status ReadAccessKeys(const YAML::Node& node, User* user) {
    const YAML::Node keys = node["access_keys"];
    if (!keys) return {};
    if (!keys.IsSequence() || keys.size() == 0)
      return Wrong(node, "access_keys: expected a list of {id: ID, secret: SECRET}");
    for (const YAML::Node& key : keys) {
      if (auto map = CheckMap(key, "an access key", {"id", "secret"}); !map) return map;
      const auto id = ReadName(key, "id"), secret = ReadName(key, "secret");
      if (!id || !secret) return Fail(id ? secret.error() : id.error());
      if (id->find_first_not_of(kTypeNameLetters) != std::string::npos)
        return Wrong(key, "id: may have only letters, digits, '-' and '_'");
      if (!access_key_ids_.insert(*id).second)
        return Wrong(key, fmt::format("access key \"{}\" is defined twice", *id));
      DoubtSecret(key["secret"], *secret);
      user->access_keys.emplace(*id, *secret);
    }
    return {};
  }

  Status ReadServiceAccounts(const YAML::Node& node, User* user) const {
    // A pod can try secrets against its own credentials at full speed, and then make those of other pods.
    constexpr size_t kSessionSecretBytesMin = 32;
    const YAML::Node accounts = node["service_accounts"];
    if (!accounts) return {};
    if (!accounts.IsSequence() || accounts.size() == 0)
      return Wrong(node, "service_accounts: expected a list of NAMESPACE/NAME");
    for (const YAML::Node& account : accounts) {
      const std::string_view name = Trimmed(account.Scalar());
      if (!CanNameServiceAccount(name)) return Wrong(node, "service_accounts: expected NAMESPACE/NAME for each");
      user->service_accounts.emplace(name);
    }
    user->session_secret = ReadName(node, "session_secret").value_or("");
    const bool is_drawn = user->session_secret.size() >= kSessionSecretBytesMin &&
                          user->session_secret != kPlaceholder && !IsUnexpandedVariable(user->session_secret);
    if (is_drawn) return {};
    return Wrong(
        node, "service_accounts need a session_secret of at least 32 characters; draw one with dynamoctl access-key");
  }

  Status ReadLimits(const YAML::Node& user, UserLimits* limits) const {
    constexpr uint64_t kLimitMax = 1'000'000'000'000;
    const YAML::Node given = user["limits"];
    if (!given) return {};
    if (given.IsNull()) return Wrong(user, "limits: expected requests_per_second or bytes_per_second");
    if (auto map = CheckMap(given, "limits", {"requests_per_second", "bytes_per_second"}); !map) return map;
    for (const auto& [field, limit] : {std::pair("requests_per_second", &limits->requests_per_second),
                                       std::pair("bytes_per_second", &limits->bytes_per_second)}) {
      if (!given[field]) continue;
      *limit = given[field].IsScalar() ? ParseNumberWithUnit(Trimmed(given[field].Scalar())).value_or(0) : 0;
      if (*limit == 0 || *limit > kLimitMax) {
        return Wrong(given[field].IsNull() ? given : given[field],
                     fmt::format("{}: expected a whole number from 1 to 1T, such as 500, 20k or 10MiB; for no limit, "
                                 "leave the field out",
                                 field));
      }
    }
    return {};
  }

  void Doubt(const YAML::Node& at, const std::string& what) {
    doubts_.push_back(YamlErrorAt(file_, at.Mark(), what).message);
  }

  // One recorded signature lets anyone try secrets at full speed. The warning is logged, so it omits the secret.
  void DoubtSecret(const YAML::Node& at, std::string_view secret) {
    constexpr size_t kSecretBytesMin = 16;
    if (IsUnexpandedVariable(secret)) {
      Doubt(at, "secret: looks like a variable, but the node expands none and takes the text itself as the secret");
    } else if (secret == kPlaceholder) {
      Doubt(at, "secret: is the placeholder of the manual; draw one with dynamoctl access-key");
    } else if (secret.size() < kSecretBytesMin) {
      Doubt(at, "secret: is short enough to be guessed; draw one with dynamoctl access-key");
    }
  }

  // A block ends with a line end, and copied text may end with a no-break space. Ordinary spaces at the ends stay,
  // since they need quotes, within which they can be seen.
  Result<std::string> ReadPlainPassword(const YAML::Node& user) {
    auto text = ReadText(user, "password");
    if (!text) return text;
    const std::string_view seen = Trimmed(*text);
    if (IsUnexpandedVariable(seen)) {
      Doubt(user["password"],
            "password: looks like a variable, but the node expands none and takes the text itself as the password");
    }
    if (HasSeparateAccent(seen)) {
      Doubt(user["password"],
            "password: has an accent as a separate character, which keyboards do not send; type it again");
    }
    const auto spaces = [](std::string_view part) { return static_cast<size_t>(std::ranges::count(part, ' ')); };
    if (text->size() - seen.size() == spaces(*text) - spaces(seen)) return text;
    if (seen.empty()) return Wrong(user["password"], "password: has only invisible characters");
    Doubt(user["password"], "password: the invisible characters at its ends are left out");
    return std::string(seen);
  }

  Result<PasswordHash> ReadPassword(const YAML::Node& user, const std::string& name) {
    const bool plain = static_cast<bool>(user["password"]);
    // No password has an empty hash.
    if (!plain && !user["password_hash"] && (user["access_keys"] || user["service_accounts"]))
      return PasswordHash{1, name, ""};
    if (plain == static_cast<bool>(user["password_hash"])) {
      return Wrong(user, fmt::format("user \"{}\": expected either password_hash or password", name));
    }
    auto text = plain ? ReadPlainPassword(user) : ReadName(user, "password_hash");
    if (!text) return Fail(text.error());
    // One iteration is enough, since the file contains the password itself. The salt is fixed, so that
    // a reload gives the same hash and cached logins stay valid.
    if (plain) return HashPassword(*text, "plain " + name, 1);
    auto hash = ParsePasswordHash(*text);
    if (!hash) return Wrong(user["password_hash"], "password_hash: " + hash.error().message);
    return hash;
  }

  // Warns about impossible names, names that look like "all", and permissions of another API than the type's:
  // requests of the user would be rejected for no visible reason.
  void DoubtNames(const YAML::Node& on, const Grant& grant) {
    const auto doubt = [&](const char* field, std::string_view name, const char* instead) {
      Doubt(on[field], fmt::format("on: {} is '{}'; {}", field, name, instead));
    };
    const std::string& type = *grant.type;
    const bool possible = type.find_first_not_of(kTypeNameLetters) == std::string::npos;
    if (!possible || SameWord(type, "any") || SameWord(type, "all")) {
      doubt("type", type, "for all types use on: any");
    } else if (type != "default" && SameWord(type, "default")) {
      doubt("type", type, "the name of Riak's default type is default");
    } else if (type != kTypeOfTables && std::ranges::any_of(grant.permissions, IsOfTables)) {
      doubt("type", type, "the dynamodb permissions apply only to {type: tables} or {table: TABLE}");
    } else if (type == kTypeOfTables && std::ranges::any_of(grant.permissions, IsOfObjects)) {
      doubt("type", type, "the riak_kv permissions do not apply to tables; use dynamodb.read and dynamodb.write");
    }
    if (grant.bucket && (*grant.bucket == "*" || SameWord(*grant.bucket, "any"))) {
      doubt("bucket", *grant.bucket, "for all buckets omit bucket");
    } else if (grant.bucket && Trimmed(*grant.bucket) != *grant.bucket) {
      doubt("bucket", Trimmed(*grant.bucket), "invisible characters at its ends are part of the name");
    } else if (grant.bucket && grant.bucket->find('*') != std::string::npos) {
      doubt("bucket", *grant.bucket, "a name is no pattern; only {table: PREFIX*} takes one");
    } else if (grant.bucket && type == kTypeOfTables && std::ranges::any_of(grant.permissions, IsOfTables) &&
               !CanNameTable(*grant.bucket)) {
      doubt("bucket", *grant.bucket, "the name of a table has 3 to 255 letters, digits, dots, dashes and underscores");
    }
  }

  // YAML 1.1 tools write the key "on" as "true".
  static YAML::Node TargetOf(const YAML::Node& grant) { return grant["on"] ? grant["on"] : grant["true"]; }

  Result<Grant> OnTables(const YAML::Node& on, Grant grant) const {
    if (on.size() > 1) return Wrong(on, "on: table stands alone, without type and bucket");
    if (!std::ranges::all_of(grant.permissions, IsOfTables))
      return Wrong(on, "on: a table takes only the dynamodb permissions, such as dynamodb.read");
    auto name = ReadName(on, "table");
    if (!name) return Fail(name.error());
    grant.type = kTypeOfTables;
    if (*name == "*") return grant;
    const bool is_prefix = name->ends_with('*');
    if (is_prefix) name->pop_back();
    // A prefix may be shorter than a name.
    if (!CanNameTable(is_prefix && name->size() < 3 ? *name + "__" : *name))
      return Wrong(on,
                   "on: table must have 3 to 255 letters, digits, dots, dashes and underscores, or be such a prefix "
                   "with a * at its end");
    grant.bucket = *std::move(name);
    grant.match = is_prefix ? Grant::Match::kPrefix : Grant::Match::kWholeName;
    return grant;
  }

  Result<Grant> ReadGrant(const YAML::Node& node) {
    if (auto map = CheckMap(node, "a grant", {"permissions", "on", "true"}); !map) return Fail(map.error());
    if (node["on"] && node["true"]) return Wrong(node["true"], "a grant: \"on\" is given twice");
    Grant grant;
    const YAML::Node permissions = node["permissions"];
    if (!permissions || !permissions.IsSequence() || permissions.size() == 0) {
      return Wrong(node, "permissions: expected a list of at least one permission, such as riak_kv.get");
    }
    for (const YAML::Node& item : permissions) {
      const auto permission = item.IsScalar() ? PermissionNamed(item.Scalar()) : std::nullopt;
      if (!permission) return Wrong(item, "permissions: unknown permission" + Quoted(item));
      grant.permissions.insert(*permission);
    }
    const YAML::Node on = TargetOf(node);
    if (on && on.IsScalar() && SameWord(on.Scalar(), "any")) return grant;
    if (!on || !on.IsMap()) return Wrong(node, "on: expected any, {type: T}, {type: T, bucket: B} or {table: TABLE}");
    if (auto map = CheckMap(on, "on", {"type", "bucket", "table"}); !map) return Fail(map.error());
    if (on["table"]) return OnTables(on, std::move(grant));
    auto type = ReadName(on, "type");
    if (!type) return Fail(type.error());
    grant.type = std::move(*type);
    if (on["bucket"]) {
      auto bucket = ReadText(on, "bucket");
      if (!bucket) return Fail(bucket.error());
      grant.bucket = std::move(*bucket);
    }
    DoubtNames(on, grant);
    return grant;
  }

  static std::string Quoted(const YAML::Node& node) {
    return node.IsScalar() ? fmt::format(" \"{}\"", node.Scalar()) : "";
  }

  const std::string& file_;
  std::set<std::string> access_key_ids_;
  std::vector<std::string> doubts_;
};

}  // namespace

Result<Users> Users::Parse(std::string_view text, const std::string& file) {
  const auto root = LoadYaml(text, file);
  if (!root) return Fail(root.error());
  try {
    Reader reader(file);
    auto read = reader.ReadUsers(*root);
    if (!read) return Fail(read.error());
    auto issuer = reader.ReadTokenIssuer(*root);
    if (!issuer) return Fail(issuer.error());
    Users users;
    users.token_issuer_ = *std::move(issuer);
    users.doubts_ = reader.TakeDoubts();
    if (!users.token_issuer_ &&
        std::ranges::any_of(*read, [](const User& user) { return !user.service_accounts.empty(); }))
      users.doubts_.push_back(file + ": service_accounts cannot log in, since the file has no token_issuer");
    for (User& user : *read) {
      users.decoy_.iterations = std::max(users.decoy_.iterations, user.password.iterations);
      for (const auto& [id, secret] : user.access_keys) users.names_by_access_key_.emplace(id, user.name);
      std::string name = user.name;
      users.by_name_.emplace(std::move(name), std::move(user));
    }
    users.decoy_.salt = "decoy";
    return users;
  } catch (const YAML::Exception& error) {
    return Fail(YamlErrorAt(file, error.mark, error.msg));
  }
}

}  // namespace dynamo

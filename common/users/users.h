// Users of the client APIs and their grants, as read from auth-users-file. The permissions are those
// of Riak, as far as the APIs have the operation, and five for tables.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/users/password.h"
#include "common/users/token_issuer.h"

namespace dynamo {

enum class Permission : uint8_t {
  kGet,
  kPut,
  kDelete,
  kListKeys,
  kListBuckets,
  kGetPreferenceList,
  kGetBucket,
  kSetBucket,
  kGetBucketType,
  kSetBucketType,
  kReadItems,
  kWriteItems,
  kManageTable,
  kReplicateTable,
  kPutItems,  // The part of kWriteItems that deletes no item.
};
// "riak_kv.get".
std::string_view PermissionName(Permission permission);
// Without those that are a part of another one.
std::vector<std::string_view> AllPermissionNames();
std::optional<Permission> PermissionNamed(std::string_view name);  // Ignores letter case.

// The resource that a request needs a permission for.
struct GrantTarget {
  std::string_view type;
  std::string_view bucket;  // Empty: the bucket type itself.
};

struct Grant {
  enum class Match : uint8_t { kWholeName, kPrefix };

  std::set<Permission> permissions;
  std::optional<std::string> type;    // nullopt: any.
  std::optional<std::string> bucket;  // nullopt: the type and every bucket of it.
  Match match = Match::kWholeName;    // Of the bucket.

  bool Covers(Permission permission, GrantTarget target) const;
  friend bool operator==(const Grant&, const Grant&) = default;
};

// For the whole cluster. 0: none.
struct UserLimits {
  uint64_t requests_per_second = 0, bytes_per_second = 0;

  friend bool operator==(const UserLimits&, const UserLimits&) = default;
};

struct User {
  std::string name;
  PasswordHash password;
  std::vector<Grant> grants;
  // The secrets by their ids. A signature can be checked only with the secret itself.
  std::map<std::string, std::string, std::less<>> access_keys = {};
  UserLimits limits = {};
  // "NAMESPACE/NAME". Their tokens are exchanged for temporary credentials of this user.
  std::set<std::string, std::less<>> service_accounts = {};
  std::string session_secret = {};  // All temporary credentials of the user are derived from it.

  bool May(Permission permission, GrantTarget target) const;
  // Whether the user has each permission on any type.
  bool MayAll() const;
  friend bool operator==(const User&, const User&) = default;
};

class Users {
 public:
  // kInvalidArgument: the message begins with `file` and the line, and never contains a password.
  static Result<Users> Parse(std::string_view text, const std::string& file);

  // nullptr: there is no such user.
  const User* Find(std::string_view name) const;
  const User* FindByAccessKey(std::string_view id) const;
  size_t size() const { return by_name_.size(); }
  const std::map<std::string, User, std::less<>>& by_name() const { return by_name_; }
  // nullopt: no service account can log in.
  const std::optional<TokenIssuer>& token_issuer() const { return token_issuer_; }
  // Warnings about grants whose names look like a mistake, with file and line. The grants apply as
  // written.
  const std::vector<std::string>& doubts() const { return doubts_; }
  // The hash that passwords of unknown users are checked against, so that the time does not reveal
  // which users exist.
  const PasswordHash& decoy() const { return decoy_; }

 private:
  std::map<std::string, User, std::less<>> by_name_;
  std::map<std::string, std::string, std::less<>> names_by_access_key_;
  std::vector<std::string> doubts_;
  PasswordHash decoy_;
  std::optional<TokenIssuer> token_issuer_;
};

// What differs between the users of two files, in the order of their names.
struct UserChange {
  enum class Kind : uint8_t { kAdded, kChanged, kRemoved };

  Kind kind;
  std::string name;
  std::vector<std::string_view> fields = {};  // Of kChanged, as the file names them.
};
std::vector<UserChange> ChangesBetween(const Users& before, const Users& after);

// A random pair, in the lengths that AWS uses.
struct AccessKey {
  std::string id, secret;
};
AccessKey DrawAccessKey();
// 200 random bits as letters and digits, for a password or a token.
std::string DrawSecret();

// Riak's error message: "Permission denied: User 'u' does not have 'riak_kv.get' on t/b".
std::string DenialText(std::string_view user, Permission permission, GrantTarget target);

}  // namespace dynamo

// DynamoUsers: who may use a cluster, and the file that its nodes read them from.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/admin/types.h"
#include "common/base/result.h"
#include "common/kube/conditions.h"
#include "common/kube/kube_object.h"

namespace dynamo::op {

const kube::Resource& DynamoUsers();
const kube::Resource& DynamoBucketTypes();

inline bool IsBuiltInType(std::string_view name) { return name == "default" || name == "siblings" || name == "lww"; }

// The bucket types of the Redis databases 0 to 15, and 100 to 115.
inline constexpr std::string_view kRedisType = "redis", kConsistentRedisType = "redis-consistent";

// Name of the Secret with users.yaml that the operator writes for a cluster.
std::string UsersSecretName(const std::string& cluster);
// Name of the Secret that a user's application mounts.
std::string LoginSecretName(const std::string& user);

// Of a Secret that DynamoUsers may take a password from; its value is "true".
inline constexpr char kPasswordLabel[] = "dynamo.internal/password";
// Of a DynamoCluster: the bucket types whose number of replicas a DynamoBucketType may set freely.
inline constexpr char kAllowReplicasAnnotation[] = "dynamo.internal/allow-replicas-of";

// In place of the UID of a resource, for the user `app` while no DynamoUser has that name.
inline constexpr char kBuiltInUid[] = "built-in";

struct UserEntry {
  std::string name;
  std::string password_hash;  // Empty: the user has only service accounts.
  kube::json::array grants;   // As the nodes read them.
  std::string uid;            // Of the resource; empty: an earlier release has written the entry.
  // Of the Secret whose password was hashed. Hashing takes a fifth of a second.
  std::string login_version;
  kube::json::array access_keys = {};       // As the nodes read them.
  kube::Object limits = {};                 // Likewise.
  kube::json::array service_accounts = {};  // Likewise.
  std::string session_secret = {};          // Empty: there are no service accounts.
};

kube::json::array GrantsForNodes(const kube::json::array& of_resource);
// Each as "NAMESPACE/NAME".
kube::json::array ServiceAccountsOf(const kube::Object& user);
// Whether the operator makes a Secret for the DynamoUser, if it has none.
bool GetsLoginSecret(const kube::Object& user);
// Whether nodes of release 0.3 would refuse a file with this DynamoUser.
bool IsUnknownToEarlierRelease(const kube::Object& user);
// Empty: the DynamoUser has none.
kube::Object LimitsForNodes(const kube::Object& user);
// Why grants of a resource may open nothing, although nodes accept them. `ring`: null if it is unknown.
std::set<std::string> DoubtsAbout(const kube::json::array& grants, const admin::Topology* ring);

// The users of a cluster as its Secret holds them. Nodes can always read the file, and it always fits the Secret.
class UserTable {
 public:
  // `file`, `notes`: as they were written before; empty: there are none. Only the entries of `users` stay, and
  // the built-in one.
  UserTable(std::string_view file, std::string_view notes, const std::vector<kube::Object>& users);

  // Null: there is none.
  const UserEntry* Find(const std::string& name) const;
  // Whether Set would take the user. kInvalidArgument: a grant or a limit is invalid; the message says which.
  // kTooLarge.
  Status Check(const UserEntry& user) const;
  // Changes nothing after an error, which is that of Check.
  Status Set(UserEntry user);
  void Remove(const std::string& name);

  // The same for each user of this name in this cluster. An SDK keeps credentials that are refused, so a user that is
  // deleted and applied again would otherwise lock its pods out for an hour.
  std::string SessionSecretOf(const std::string& name);
  // As the file has it. Changes nothing after an error, which is that of Check.
  Status SetTokenIssuer(kube::Object issuer);
  bool has_token_issuer() const { return !token_issuer_.empty(); }

  // The file auth-users-file. It must have a user, so one without a known password is added if there is none.
  std::string File() const;
  // What the entries have beside the file.
  std::string Notes() const;

 private:
  size_t BytesWith(const UserEntry& user) const;

  std::map<std::string, UserEntry> users_;
  kube::Object token_issuer_;
  std::string session_root_;  // Empty: no user has had a service account yet.
  size_t bytes_ = 0;
};

}  // namespace dynamo::op

// Writes the users of a cluster from its DynamoUsers, and for each user a Secret to log in with, or the address for
// its service accounts.
//
// A user leaves the nodes' file only when its resource is deleted. After any fault it keeps what it had, and no fault
// of one user holds up another. A new or changed user is Ready once the nodes have read a file with it, and no user is
// Ready while no node runs or one runs without that file. The file is kept up to date as long as a pod mounts it,
// whatever the spec says.
//
// A cluster that gets its first users also gets the user `app`, with all grants. Its login is kept beside the file,
// from where it reaches the binding Secret. A DynamoUser of that name takes the login over, and removes it when it is
// deleted.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "common/users/password.h"
#include "operator/cluster/key_rotation.h"
#include "operator/cluster/recent_user_files.h"
#include "operator/cluster/spec/user_spec.h"
#include "operator/controller/job_nodes.h"
#include "operator/controller/node_requests.h"
#include "operator/controller/resource_reconciler.h"

namespace dynamo::op {

// Its keys are those of DynamoClusters.
class UserReconciler final : public kube::Reconciler {
 public:
  using GeneratePassword = std::function<std::string()>;
  using Hash = std::function<decltype(HashPassword)>;

  UserReconciler(kube::RestClient* client, Logger log, NodeAdminOptions nodes, GeneratePassword generate_password,
                 uint32_t hash_iterations = kPasswordIterations, Hash hash = HashPassword);

  kube::ReconcileResult Reconcile(const std::string& key) override;
  // `wake` gets the key of a cluster whose binding Secret needs another login, since Secrets are not watched.
  void OnNewFirstLogin(std::function<void(const std::string&)> wake) { on_new_first_login_ = std::move(wake); }

 private:
  // What the condition Ready of a user says.
  struct Verdict {
    std::string reason = "Ready", message = {};
    bool login_changed = false;
    bool has_next_key = false;  // A rotation goes on once the user is Ready.
  };
  struct Password {
    std::string text;  // Empty: the user has none yet.
    Verdict verdict = {};
    std::string source = {};  // The Secret and the key that a new password is from.
  };
  struct Keys {
    UserKeys keys;
    std::string remark = {};  // Says until when the previous ones stay.
  };
  // Why the nodes may lack the users, and when to ask again.
  struct Lag {
    std::string message;  // Empty: some nodes are ready, and all of them have the users.
    Duration poll;
    bool of_all = false;  // Also of the users that were Ready and have not changed.
    const char* reason = "NodesPending";
    std::set<int64_t> earlier_files = {};  // Not empty: the only reason is that nodes have these files.
  };

  struct Binding {
    kube::Object secret;      // Empty: the cluster has none yet.
    std::string taken;        // Why `secret` has no address; empty: it is the cluster's.
    bool has_tables = false;  // The cluster has the port for DynamoDB clients, or will have it once it is formed.
    std::string name = {};    // Of the Secret.
    int64_t grace_ms = 0;     // That clients get to take up a change.
  };

  NextPass Pass(const std::string& namespace_, const std::string& name);
  // Puts the user into the table, as far as that is possible. Hashing a password is charged to `hash_time_left`.
  // `inherited`: a Secret whose password and access key the user keeps, if it has no Secret of its own yet.
  kube::Answer<Verdict> Admit(const kube::Object& user, const Binding& binding, const kube::Object& inherited,
                              UserTable* table, Duration* hash_time_left);
  // For a user that has only service accounts. `entry` has its name, grants, limits and accounts.
  static Verdict AdmitWithoutSecret(UserEntry entry, UserTable* table);
  // Call it after Admit, and before the file is written. Returns why no token can be checked; empty: they can.
  std::string UpdateTokenIssuer(const kube::Object& cluster, const std::vector<kube::Object>& users, UserTable* table);
  // Whether a node would refuse the file if a new or changed user came into it.
  kube::Answer<bool> AreNodesOutdated(const kube::Object& cluster, const std::vector<kube::Object>& users);
  // Call it after Admit. Returns the fields of the login of `app` for the Secret of users, which was `before`; empty:
  // the cluster offers none.
  kube::Answer<kube::Object> AdmitFirstUser(const kube::Object& cluster, const kube::Object& before,
                                            const std::vector<kube::Object>& users, UserTable* table);
  // `login`: the user's Secret, whose password stays if the wanted one cannot be had.
  kube::Answer<Password> PasswordOf(const kube::Object& user, const kube::Object& login);
  // Takes the next step of a rotation.
  kube::Answer<Keys> KeysOf(const kube::Object& user, const kube::Object& login, const Binding& binding,
                            const Password& password);
  kube::Answer<Keys> RetirePreviousKeys(const kube::Object& user, const Binding& binding, UserKeys keys);
  // The Secret that the user's application mounts; created or brought up to date.
  kube::Answer<kube::Object> WriteLogin(const kube::Object& user, const kube::Object& before, const Binding& binding,
                                        const Password& password, const UserKeys& keys);
  kube::Answer<void> WriteUsers(const kube::Object& cluster, const kube::Object& before, const UserTable& table,
                                kube::Object first_login);
  // The Secret, or an empty object. kInvalid: it is not the owner's.
  kube::Answer<kube::Object> OwnSecret(const kube::Object& owner, const std::string& name, const char* field);
  // Whether a pod has the users of this reconciler, or will have them when it starts again.
  kube::Answer<bool> AreUsersMounted(const kube::Object& cluster);
  // Keeps the address up to date in the Secrets that users have already. Returns whether there are any.
  kube::Answer<bool> Readdress(const std::vector<kube::Object>& users, const kube::Object& cluster);
  kube::Answer<Binding> BindingOf(const kube::Object& cluster);
  // `ask`: also asks the nodes which file they have read.
  Lag LagOfNodes(const kube::Object& cluster, const kube::Answer<JobNodes>& nodes, const std::string& file, bool ask);
  kube::Answer<void> Report(const kube::Object& user, const Verdict& verdict);

  kube::RestClient* const client_;
  const Logger log_;
  const NodeAdminOptions nodes_;
  const GeneratePassword generate_password_;
  const uint32_t hash_iterations_;
  const Hash hash_;
  RecentUserFiles recent_;
  std::function<void(const std::string&)> on_new_first_login_ = [](const std::string&) {};
};

}  // namespace dynamo::op

// TLS and authentication of a node: certificates for clients, peers and the admin port,
// administrators, users of the client APIs, and the audit trail.
#pragma once

#include <memory>
#include <thread>

#include "common/base/log.h"
#include "common/base/metrics.h"
#include "common/base/result.h"
#include "common/tls/tls_reloader.h"
#include "node/api/admin/admin_auth.h"
#include "node/api/audit/audit_trail.h"
#include "node/api/auth/client_auth.h"
#include "node/api/net/client_register.h"
#include "node/config/config.h"

namespace dynamo {

class Security {
 public:
  // Fails if a file is invalid; the error names the setting, the file and the reason. `metrics`
  // outlives this.
  static Result<std::unique_ptr<Security>> Open(const NodeConfig& config, Metrics* metrics, const Logger& log);

  // nullptr: TLS, authentication or the audit is off.
  TlsReloader* client() const { return client_.get(); }
  TlsReloader* peer() const { return peer_.get(); }
  TlsReloader* admin() const { return admin_.get(); }
  TlsReloader* site() const { return site_.get(); }
  AdminAuth* auth() const { return auth_.get(); }
  ClientAuth* users() const { return users_.get(); }
  AuditTrail* audit() const { return audit_.get(); }
  ClientRegister* client_register() { return &client_register_; }

  // Reloads changed certificates and the token. Call on the thread of shard 0. A thread of its own reloads the users,
  // since a large file takes half a second.
  void Reload();
  // Stops checking passwords. Call before the shards stop, since they wait for the results.
  void Stop();

 private:
  std::unique_ptr<AuditTrail> audit_;
  std::unique_ptr<TlsReloader> client_, peer_, admin_, site_;
  std::unique_ptr<AdminAuth> auth_;
  ClientRegister client_register_{std::chrono::steady_clock::now()};
  std::unique_ptr<ClientAuth> users_;
  std::jthread reloading_users_;  // Ends before `users_`.
};

}  // namespace dynamo

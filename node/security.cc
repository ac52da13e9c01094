#include "node/security.h"

#include <fmt/format.h>

#include <condition_variable>
#include <mutex>
#include <utility>

#include "node/adapter/host/stderr_log.h"

namespace dynamo {
namespace {

Result<std::unique_ptr<TlsReloader>> OpenReloader(TlsUse use, const TlsConfig& config, Metrics* metrics,
                                                  const Logger& log) {
  if (config.mode == TlsMode::kOff) return nullptr;
  auto reloader = TlsReloader::Open(use, config.mode, config.directory, metrics, log);
  if (reloader) return reloader;
  return Fail(reloader.error().code, fmt::format("tls-{}-folder: {}", TlsUseName(use), reloader.error().message));
}

WallMicros SystemTime() {
  return std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now()).time_since_epoch().count();
}

void ReloadUsersForever(const std::stop_token& stop, ClientAuth* users, Duration interval) {
  std::mutex mutex;
  std::condition_variable_any stopping;
  std::unique_lock lock(mutex);
  while (!stopping.wait_for(lock, stop, interval, [&stop] { return stop.stop_requested(); })) users->Reload();
}

}  // namespace

Result<std::unique_ptr<Security>> Security::Open(const NodeConfig& config, Metrics* metrics, const Logger& log) {
  auto security = std::make_unique<Security>();
  if (config.audit.level != AuditLevel::kOff)
    security->audit_ = std::make_unique<AuditTrail>(config.audit, WriteToStderr, SystemTime, metrics);
  auto client = OpenReloader(TlsUse::kClient, config.tls_client, metrics, log);
  if (!client) return Fail(std::move(client.error()));
  auto peer = OpenReloader(TlsUse::kPeer, config.tls_peer, metrics, log);
  if (!peer) return Fail(std::move(peer.error()));
  auto admin = OpenReloader(TlsUse::kAdmin, config.tls_admin, metrics, log);
  if (!admin) return Fail(std::move(admin.error()));
  auto site = OpenReloader(
      TlsUse::kSite, {config.tls_site_folder.empty() ? TlsMode::kOff : TlsMode::kRequired, config.tls_site_folder},
      metrics, log);
  if (!site) return Fail(std::move(site.error()));
  security->site_ = std::move(*site);
  security->client_ = std::move(*client);
  security->peer_ = std::move(*peer);
  security->admin_ = std::move(*admin);

  if (!config.auth_users_file.empty()) {
    auto users = ClientAuth::Open(
        config.auth_users_file,
        {.allow_plaintext = config.auth_allow_plaintext, .closing = config.auth_optional, .audit = security->audit()},
        metrics, log);
    if (!users) return Fail(users.error().code, "auth-users-file: " + users.error().message);
    security->users_ = std::move(*users);
    security->reloading_users_ = std::jthread(ReloadUsersForever, security->users(), config.tls_reload_interval);
  }

  auto auth = AdminAuth::Open(config.admin_token_file, security->admin_.get(), metrics, log);
  if (!auth) return Fail(auth.error().code, "admin-token-file: " + auth.error().message);
  security->auth_ = std::move(*auth);
  return security;
}

void Security::Reload() {
  for (TlsReloader* reloader : {client(), peer(), admin(), site()}) {
    if (reloader != nullptr) reloader->Reload();
  }
  if (auth_) auth_->Reload();
  if (audit_) audit_->RecordCounted();
}

void Security::Stop() {
  reloading_users_ = {};
  if (users_) users_->Stop();
  if (audit_) audit_->RecordCounted();
}

}  // namespace dynamo

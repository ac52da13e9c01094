#include "common/users/users_reloader.h"

#include <utility>

#include "common/base/hash.h"
#include "common/base/small_file.h"
#include "common/base/text.h"

namespace dynamo {
namespace {

constexpr char kUserReloads[] = "dynamo_auth_reloads_total";
constexpr char kUserReloadsHelp[] =
    "Number of reloads of the changed users file: ok, or failed because the file is invalid.";

}  // namespace

// 48 bits, which a double holds exactly.
int64_t UsersFileHash(std::string_view text) { return static_cast<int64_t>(HashOf(text).low >> 16); }

UserReloader::UserReloader(std::string file, Metrics* metrics, Logger log)
    : file_(std::move(file)),
      log_(std::move(log)),
      reloads_ok_total_(metrics->counter(kUserReloads, kUserReloadsHelp, {{"outcome", "ok"}})),
      reloads_failed_total_(metrics->counter(kUserReloads, kUserReloadsHelp, {{"outcome", "failed"}})),
      file_hash_(metrics->gauge(kUsersFileHashGauge, "Hash of the users file that is in use.")) {}

Result<std::unique_ptr<UserReloader>> UserReloader::Open(std::string file, Metrics* metrics, Logger log) {
  auto text = ReadSmallFile(file);
  if (!text) return Fail(std::move(text.error()));
  auto users = Users::Parse(*text, file);
  if (!users) return Fail(std::move(users.error()));
  std::unique_ptr<UserReloader> reloader(new UserReloader(std::move(file), metrics, std::move(log)));
  reloader->seen_ = std::move(*text);
  reloader->Take(std::move(*users));
  return reloader;
}

std::shared_ptr<const Users> UserReloader::users() const {
  const std::lock_guard lock(mutex_);
  return users_;
}

void UserReloader::Take(Users users) {
  for (const std::string& doubt : users.doubts()) log_.Warn("users_grant_doubtful what=\"{}\"", doubt);
  auto taken = std::make_shared<const Users>(std::move(users));
  const std::lock_guard lock(mutex_);
  users_ = std::move(taken);
  file_hash_.Set(UsersFileHash(seen_));
}

void UserReloader::Reload() {
  auto text = ReadSmallFile(file_);
  if (!text) return OnBadFile(text.error());
  last_error_.clear();
  if (*text == seen_) return;
  seen_ = std::move(*text);
  auto users = Users::Parse(seen_, file_);
  if (!users) return OnBadFile(users.error());
  reloads_ok_total_.Add();
  log_.Info("users_reloaded file={} users={}", file_, users->size());
  Take(std::move(*users));
}

void UserReloader::OnBadFile(const Error& error) {
  if (error.message == last_error_) return;
  last_error_ = error.message;
  reloads_failed_total_.Add();
  log_.Error("users_reload_failed file={} error={} doing=\"still using the previous users\"", file_,
             Quoted(error.message));
}

}  // namespace dynamo

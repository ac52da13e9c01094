#include "tools/dynamoctl/access/credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/ip/address.hpp>
#include <filesystem>

#include "common/base/small_file.h"
#include "common/base/text.h"
#include "common/users/secrets_folder.h"

namespace dynamo::ctl {
namespace {

namespace fs = std::filesystem;

// A file that may not be read counts, so that its error is reported.
bool MayExist(const fs::path& file) {
  std::error_code error;
  return fs::status(file, error).type() != fs::file_type::not_found;
}

void UseAuthority(const fs::path& file, admin::Endpoint* endpoint) {
  if (endpoint->with.ca_file.empty()) endpoint->with.ca_file = file;
  if (endpoint->url.find("://") == std::string::npos) endpoint->url = fmt::format("https://{}", Trimmed(endpoint->url));
}

// Does nothing if the folder has no such name.
Status UseUser(const fs::path& name_file, const fs::path& password_file, admin::Credentials* with) {
  if (!MayExist(name_file)) return {};
  auto name = ReadToken(name_file);
  if (!name) return Fail(name.error());
  with->user = *std::move(name);
  with->password_file = password_file;
  return {};
}

Status UseLogin(const fs::path& folder, Settings* settings) {
  if (MayExist(folder / secrets_folder::kAuthority)) UseAuthority(folder / secrets_folder::kAuthority, &settings->http);
  if (!settings->http.with.user.empty()) return {};
  Status read = UseUser(folder / secrets_folder::kUserName, folder / secrets_folder::kPassword, &settings->http.with);
  if (!read) return read;
  return UseUser(folder / secrets_folder::kAccessKeyId, folder / secrets_folder::kAccessKeySecret,
                 &settings->access_key);
}

Status UseSecrets(const fs::path& folder, Settings* settings) {
  const fs::path token = folder / secrets_folder::kAdminToken;
  if (const auto read = ReadToken(token); !read) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("--secrets: {}; expected a folder of dynamoctl secrets create", read.error().message));
  }
  if (settings->admin.with.token_file.empty()) settings->admin.with.token_file = token;
  UseAuthority(folder / secrets_folder::kAuthority, &settings->admin);
  UseAuthority(folder / secrets_folder::kAuthority, &settings->http);
  return {};
}

bool HidesPasswords(const admin::Endpoint& endpoint) {
  const auto url = admin::ParseAddress(endpoint.url);
  if (!url) return false;
  if (url->tls || url->host == "localhost") return true;
  boost::system::error_code is_name;
  const auto address = boost::asio::ip::make_address(url->host, is_name);
  return !is_name && address.is_loopback();
}

}  // namespace

Status CompleteCredentials(const CredentialFolders& folders, Settings* settings) {
  settings->given_ca_file = settings->http.with.ca_file = settings->admin.with.ca_file;
  settings->access_key = settings->http.with;
  if (!folders.secrets.empty()) {
    if (Status used = UseSecrets(folders.secrets, settings); !used) return used;
  }
  if (!folders.login.empty() && !MayExist(folders.login))
    return Fail(Errc::kInvalidArgument, fmt::format("--login: there is no folder {}", folders.login));
  if (!folders.login.empty() && MayExist(fs::path(folders.login) / secrets_folder::kAdminToken)) {
    return Fail(
        Errc::kInvalidArgument,
        fmt::format("--login: {0} has the secrets of the nodes; give it as --secrets, or give {0}/{1} as --login",
                    folders.login, secrets_folder::kFirstUser));
  }
  if (!folders.login.empty() || !folders.secrets.empty()) {
    const fs::path login =
        folders.login.empty() ? fs::path(folders.secrets) / secrets_folder::kFirstUser : fs::path(folders.login);
    if (Status used = UseLogin(login, settings); !used) return used;
  }
  // Without a token, a node that has users takes one with all grants as its administrator.
  if (settings->admin.with.token_file.empty() && HidesPasswords(settings->admin)) {
    settings->admin.with.user = settings->http.with.user;
    settings->admin.with.password_file = settings->http.with.password_file;
  }
  return {};
}

}  // namespace dynamo::ctl

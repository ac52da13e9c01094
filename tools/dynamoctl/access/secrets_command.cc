// dynamoctl secrets create: all that the nodes of a cluster on servers need to be closed.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <boost/json/object.hpp>
#include <ctime>
#include <filesystem>
#include <memory>
#include <ostream>

#include "common/base/net.h"
#include "common/base/text.h"
#include "common/tls/authority.h"
#include "common/users/secrets_folder.h"
#include "common/users/users.h"
#include "tools/dynamoctl/access/key_files.h"
#include "tools/dynamoctl/commands.h"

namespace dynamo::ctl {
namespace {

namespace fs = std::filesystem;

// The authority tells one cluster from another.
constexpr char kUriOfNodes[] = "dynamo://cluster";

struct SecretsArguments {
  std::string folder;
  std::vector<std::string> hosts;
};

Result<std::vector<std::string>> HostsOfCertificate(const std::vector<std::string>& given) {
  std::vector<std::string> hosts = {"localhost", "127.0.0.1", "::1"};
  for (const std::string& typed : given) {
    const std::string_view text = Trimmed(typed);
    const bool is_wildcard = text.starts_with("*.");
    const auto host = ParseHost(is_wildcard ? text.substr(2) : text);
    const auto is_plain = [](char c) {
      return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '.' || c == ':' || c == '_';
    };
    if (!host || !std::ranges::all_of(*host, is_plain)) {
      return Fail(
          Errc::kInvalidArgument,
          fmt::format("--hosts: \"{}\" is no host name or IP address; write it without a scheme or port", typed));
    }
    hosts.push_back(is_wildcard ? "*." + *host : *host);
  }
  return hosts;
}

Status MakePrivateFolder(const fs::path& folder) {
  std::error_code error;
  if (fs::create_directories(folder, error)) fs::permissions(folder, fs::perms::owner_all, error);
  if (error) return Fail(Errc::kStorage, fmt::format("cannot create {}: {}", folder.string(), error.message()));
  return {};
}

// The private key stays, so that a node that reloads the folder meanwhile finds files that belong together.
Status IssueCertificate(const fs::path& folder, const KeyPair& authority, std::vector<std::string> hosts,
                        WallMicros now) {
  const LeafRequest request{"Dynamo node", {kUriOfNodes}, std::move(hosts), kAuthorityLife};
  const auto issue = [&](const std::string& key) { return Issue(authority, request, now, key); };
  const Result<KeyPair> before = ReadOrMakeKeyPair(folder / "tls", issue);
  if (!before) return Fail(before.error());
  const Result<KeyPair> own = issue(before->key);
  if (!own) return Fail(own.error());
  return WriteTextFile(folder / "tls.crt", own->certificate, Readers::kAll);
}

Status WriteTokenUnlessThere(const fs::path& folder) {
  const fs::path file = folder / secrets_folder::kAdminToken;
  std::error_code error;
  if (fs::exists(file, error)) return {};
  return WriteTextFile(file, DrawSecret() + "\n", Readers::kOwner);
}

// The users file comes last, because it stands for all.
Status WriteFirstUserUnlessThere(const fs::path& folder, const KeyPair& authority) {
  std::error_code error;
  if (fs::exists(folder / secrets_folder::kUsers, error)) return {};
  const fs::path login = folder / secrets_folder::kFirstUser;
  if (Status made = MakePrivateFolder(login); !made) return made;
  const std::string password = DrawSecret();
  const AccessKey key = DrawAccessKey();
  const std::pair<const char*, std::string> files[] = {{secrets_folder::kUserName, secrets_folder::kFirstUser},
                                                       {secrets_folder::kPassword, password},
                                                       {secrets_folder::kAccessKeyId, key.id},
                                                       {secrets_folder::kAccessKeySecret, key.secret},
                                                       {secrets_folder::kAuthority, authority.certificate}};
  for (const auto& [name, text] : files) {
    if (Status written = WriteTextFile(login / name, text, Readers::kOwner); !written) return written;
  }
  const std::string users = fmt::format(
      "# The nodes reload this file. `dynamoctl hash-password` and `dynamoctl access-key` help to add users.\n"
      "users:\n"
      "  - name: {}\n"
      "    password: {}\n"
      "    access_keys: [{{id: {}, secret: {}}}]\n"
      "    grants:\n"
      "      - on: any\n"
      "        permissions:\n"
      "          - {}\n",
      secrets_folder::kFirstUser, password, key.id, key.secret, fmt::join(AllPermissionNames(), "\n          - "));
  return WriteTextFile(folder / secrets_folder::kUsers, users, Readers::kOwner);
}

Status CreateSecrets(const Settings& settings, const SecretsArguments& arguments) {
  const auto hosts = HostsOfCertificate(arguments.hosts);
  if (!hosts) return Fail(hosts.error());
  const fs::path folder(arguments.folder);
  if (Status made = MakePrivateFolder(folder); !made) return made;
  const auto now = static_cast<WallMicros>(std::time(nullptr)) * 1'000'000;
  bool is_new = false;
  const Result<KeyPair> authority = ReadOrMakeKeyPair(folder / "ca", [&](const std::string& key) {
    is_new = true;
    return MakeAuthority(fmt::format("Dynamo cluster {}", now), now, key);
  });
  if (!authority) return Fail(authority.error());
  const auto lacks = [&folder](const char* name) {
    std::error_code error;
    return !fs::exists(folder / name, error);
  };
  const bool issues = !arguments.hosts.empty() || lacks("tls.crt") || lacks("tls.key");
  const bool has_new_token = lacks(secrets_folder::kAdminToken);
  const bool has_new_users = lacks(secrets_folder::kUsers);
  if (Status issued = issues ? IssueCertificate(folder, *authority, *hosts, now) : Status(); !issued) return issued;
  if (Status written = WriteTokenUnlessThere(folder); !written) return written;
  if (Status written = WriteFirstUserUnlessThere(folder, *authority); !written) return written;

  const std::string login = (folder / secrets_folder::kFirstUser).string();
  if (settings.json()) {
    return PrintJson(settings,
                     boost::json::object{{"newAuthority", is_new}, {"folder", folder.string()}, {"login", login}});
  }
  std::ostream& out = *settings.out;
  out << (is_new ? "Created " : "Kept the authority of ") << folder.string() << ".\n";
  if (!is_new) {
    out << (has_new_token ? "Wrote a new token.\n" : "Kept the token.\n");
    out << (has_new_users ? "Wrote a new users file, with new keys for app.\n" : "Kept the users.\n");
  }
  if (issues) out << fmt::format("The certificate is for {}, and for no other host.\n", fmt::join(*hosts, ", "));
  if (issues && arguments.hosts.empty()) out << "For clients on other hosts, repeat the command with --hosts.\n";
  out << "Copy the folder to each server, and give it to the nodes and to dynamoctl as --secrets.\n";
  if (!lacks(secrets_folder::kFirstUser))
    out << "Applications need only " << login << ", which has their login and ca.crt.\n";
  return {};
}

}  // namespace

void AddSecretsCommand(CLI::App& app, const Settings* settings, Chosen* chosen) {
  const auto arguments = std::make_shared<SecretsArguments>();
  CLI::App* secrets = app.add_subcommand("secrets", "Make the secrets of a cluster on servers")->require_subcommand(1);
  CLI::App* create = secrets->add_subcommand(
      "create",
      "Write a certificate authority, the nodes' certificate, an admin token and the user app into a folder. A "
      "repetition changes only the names in the certificate, and only with --hosts");
  RefuseEmpty(create->add_option("DIR", arguments->folder, "The folder")->required());
  create
      ->add_option("--hosts", arguments->hosts,
                   "All host names and IP addresses under which clients and dynamoctl reach the nodes, as HOST,...")
      ->delimiter(',')
      ->allow_extra_args(false);
  create->callback([=] { *chosen = [=] { return CreateSecrets(*settings, *arguments); }; });
}

}  // namespace dynamo::ctl

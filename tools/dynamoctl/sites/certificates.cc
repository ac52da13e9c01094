#include "tools/dynamoctl/sites/certificates.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <filesystem>

#include "common/base/site_name.h"
#include "common/base/text.h"
#include "common/tls/authority.h"
#include "common/tls/tls_context.h"
#include "tools/dynamoctl/access/key_files.h"
#include "tools/dynamoctl/commands.h"

namespace dynamo::ctl {
namespace {

namespace fs = std::filesystem;

// The authority tells one group from another.
constexpr char kSiteGroup[] = "sites";

// As a node reads them.
Result<KeyPair> CheckedForSite(const std::string& site, const KeyPair& authority, const KeyPair& own) {
  const auto context = TlsContext::Make(TlsUse::kSite, {own.certificate, own.key, authority.certificate});
  if (!context) return Fail(context.error());
  if ((*context)->site() != site) return Fail(Errc::kConflict, "tls.crt names site " + (*context)->site());
  if (!IsSignedBy(own.certificate, authority.certificate))
    return Fail(Errc::kConflict, "tls.crt is not signed by the key of ca.crt");
  return own;
}

Status MakeSiteFolder(const fs::path& folder, const std::string& site, const KeyPair& authority, WallMicros now,
                      bool with_secret) {
  const auto checked = std::bind_front(CheckedForSite, site, authority);
  const auto issue = [&](const std::string& key) {
    return Issue(authority,
                 {"site " + site, {fmt::format("dynamo://{}/site/{}", kSiteGroup, site)}, {}, kAuthorityLife}, now, key)
        .and_then(checked);
  };
  const Result<KeyPair> own = ReadOrMakeKeyPair(folder / "tls", issue).and_then(checked);
  if (!own)
    return Fail(
        own.error().code,
        fmt::format("{}: {}; check ca.crt and ca.key beside that folder, or delete the folder to get a new certificate",
                    folder.string(), own.error().message));
  std::error_code error;
  if (!fs::exists(folder / "ca.crt", error)) {
    if (Status written = WriteTextFile(folder / "ca.crt", authority.certificate, Readers::kAll); !written)
      return written;
  }
  if (!with_secret) return {};
  return ReadPem(folder / "ca.crt").and_then([&](const std::string& trusted) {
    return WriteTextFile(folder / "secret.yaml",
                         fmt::format("apiVersion: v1\nkind: Secret\nmetadata:\n  name: sites\ntype: "
                                     "kubernetes.io/tls\ndata:\n  ca.crt: {}\n  tls.crt: {}\n  tls.key: {}\n",
                                     Base64Encode(trusted), Base64Encode(own->certificate), Base64Encode(own->key)),
                         Readers::kOwner);
  });
}

}  // namespace

Status MakeSiteCertificates(const Settings& settings, const SiteCertificates& wanted) {
  std::vector<std::string> sites;
  for (const std::string& given : wanted.sites) {
    if (Status valid = CheckSiteName(sites.emplace_back(ToLower(Trimmed(given)))); !valid) return valid;
  }
  const auto now = static_cast<WallMicros>(std::time(nullptr)) * 1'000'000;
  const fs::path folder(wanted.folder);
  bool is_new = false;
  const Result<KeyPair> authority = ReadOrMakeKeyPair(folder / "ca", [&](const std::string& key) {
    is_new = true;
    return MakeAuthority(fmt::format("Dynamo sites {}", now), now, key);
  });
  if (!authority) return Fail(authority.error());
  if (!settings.json())
    *settings.out << fmt::format("{} authority: {}; keep its key for further sites\n", is_new ? "New" : "Existing",
                                 (folder / "ca.crt").string());
  boost::json::object folders;
  for (const std::string& site : sites) {
    if (Status made = MakeSiteFolder(folder / site, site, *authority, now, wanted.kubernetes); !made) return made;
    folders[site] = (folder / site).string();
    if (!settings.json())
      *settings.out << fmt::format("Site {}: {}\n", site,
                                   (wanted.kubernetes ? folder / site / "secret.yaml" : folder / site).string());
  }
  return settings.json() ? PrintJson(settings, boost::json::object{{"newAuthority", is_new}, {"folders", folders}})
                         : Status();
}

}  // namespace dynamo::ctl

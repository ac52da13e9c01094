#include "common/kube/kube_config.h"

#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include <charconv>
#include <filesystem>
#include <sstream>
#include <utility>
#include <vector>

#include "common/base/environment.h"
#include "common/base/small_file.h"
#include "common/base/text.h"

namespace dynamo::kube {
namespace {

std::string Variable(const char* name) { return EnvironmentVariable(name).value_or(""); }

// Kubeconfigs of large organisations list hundreds of clusters.
constexpr size_t kKubeConfigBytesMax = size_t{16} << 20;

// One kubeconfig, and the directory that its relative paths refer to.
struct Document {
  YAML::Node root;
  std::string directory;
};

Result<int> ParsePort(std::string_view text) {
  int port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  if (error != std::errc() || end != text.data() + text.size() || port < 1 || port > 65535) {
    return Fail(Errc::kInvalidArgument, fmt::format("\"{}\" is not a valid port", text));
  }
  return port;
}

// Parses "https://host:6443", "https://[::1]:6443/" or "https://proxy/k8s/clusters/one".
Status ParseServer(std::string_view server, KubeConfig* config) {
  const auto wrong = [&] {
    return Fail(Errc::kInvalidArgument,
                fmt::format("\"{}\" is not a valid address of an API server; expected https://HOST:PORT", server));
  };
  std::string_view rest = server;
  config->tls = rest.starts_with("https://");
  if (!config->tls && !rest.starts_with("http://")) return wrong();
  rest.remove_prefix(config->tls ? 8 : 7);
  while (rest.ends_with('/')) rest.remove_suffix(1);
  if (const size_t slash = rest.find('/'); slash != std::string_view::npos) {
    config->path = rest.substr(slash);
    rest = rest.substr(0, slash);
  }
  config->port = config->tls ? 443 : 80;
  const size_t bracket = rest.rfind(']');
  const size_t colon = rest.rfind(':');
  if (colon != std::string_view::npos && (bracket == std::string_view::npos || colon > bracket)) {
    const auto port = ParsePort(rest.substr(colon + 1));
    if (!port) return Fail(port.error());
    config->port = *port;
    rest = rest.substr(0, colon);
  }
  if (rest.starts_with('[') && rest.ends_with(']')) rest = rest.substr(1, rest.size() - 2);
  if (rest.empty()) return wrong();
  config->host = rest;
  return {};
}

// The entry `name` in one of the lists of the kubeconfigs, below `what`. The first one counts, as
// in kubectl.
Result<Document> Entry(const std::vector<Document>& documents, const char* list, const char* what,
                       const std::string& name) {
  for (const Document& document : documents) {
    for (const YAML::Node& entry : document.root[list]) {
      if (entry["name"].as<std::string>("") == name) return Document{entry[what], document.directory};
    }
  }
  return Fail(Errc::kInvalidArgument, fmt::format("the kubeconfig has no entry \"{}\" in {}", list, name));
}

std::string PathIn(const Document& entry, const YAML::Node& file) {
  return (std::filesystem::path(entry.directory) / Trimmed(file.as<std::string>(""))).string();
}

// A value that is either inline (base64, under KEY-data) or in a file (under KEY), whose path is stored in `file`.
Result<std::string> Material(const Document& entry, const std::string& key, std::string* file) {
  if (const auto data = entry.root[key + "-data"]) {
    std::string text = data.as<std::string>("");
    // The value may be wrapped in lines.
    std::erase_if(text, [](char c) { return c == '\n' || c == '\r' || c == ' ' || c == '\t'; });
    auto decoded = Base64Decode(text);
    if (!decoded)
      return Fail(Errc::kInvalidArgument, fmt::format("{}-data in the kubeconfig is not valid base64", key));
    return std::string(decoded->begin(), decoded->end());
  }
  const auto named = entry.root[key];
  if (!named) return std::string();
  *file = PathIn(entry, named);
  return ReadSmallFile(*file);
}

Status ReadUser(const Document& entry, KubeConfig* config) {
  const YAML::Node& user = entry.root;
  if (user["exec"] || user["auth-provider"]) {
    return Fail(
        Errc::kUnsupported,
        "the user in the kubeconfig needs a plugin, which is not supported; use one with a token or a certificate");
  }
  auto certificate = Material(entry, "client-certificate", &config->client_certificate_file);
  if (!certificate) return Fail(certificate.error());
  auto key = Material(entry, "client-key", &config->client_key_file);
  if (!key) return Fail(key.error());
  config->client_certificate_pem = *certificate;
  config->client_key_pem = *key;
  config->token = Trimmed(user["token"].as<std::string>(""));
  if (const auto file = user["tokenFile"]) {
    config->token_file = PathIn(entry, file);
    const auto token = ReadToken(config->token_file);
    if (!token) return Fail(token.error().code, "tokenFile in the kubeconfig: " + token.error().message);
  }
  return {};
}

Result<KubeConfig> FromYaml(const std::vector<Document>& documents, const std::string& context_name) {
  std::string name = context_name;
  for (const Document& document : documents) {
    if (name.empty()) name = document.root["current-context"].as<std::string>("");
  }
  const auto context = Entry(documents, "contexts", "context", name);
  if (!context) return Fail(context.error());
  const auto cluster = Entry(documents, "clusters", "cluster", context->root["cluster"].as<std::string>(""));
  if (!cluster) return Fail(cluster.error());
  const auto user = Entry(documents, "users", "user", context->root["user"].as<std::string>(""));
  if (!user) return Fail(user.error());

  KubeConfig config;
  if (auto read = ParseServer(Trimmed(cluster->root["server"].as<std::string>("")), &config); !read)
    return Fail(read.error());
  if (cluster->root["insecure-skip-tls-verify"].as<bool>(false)) {
    return Fail(Errc::kUnsupported, "insecure-skip-tls-verify is not supported: set certificate-authority");
  }
  auto authority = Material(*cluster, "certificate-authority", &config.ca_file);
  if (!authority) return Fail(authority.error());
  config.ca_pem = *authority;
  if (auto read = ReadUser(*user, &config); !read) return Fail(read.error());
  config.default_namespace = context->root["namespace"].as<std::string>("default");
  return config;
}

// Each text with the directory that its relative paths refer to.
Result<KubeConfig> ParseKubeConfigs(const std::vector<std::pair<std::string, std::string>>& texts,
                                    const std::string& context) {
  try {
    std::vector<Document> documents;
    for (const auto& [bytes, directory] : texts) {
      const auto text = DecodeText(bytes, "the kubeconfig");
      if (!text) return Fail(text.error());
      documents.push_back({YAML::Load(*text), directory});
    }
    return FromYaml(documents, context);
  } catch (const YAML::Exception& error) {
    return Fail(Errc::kInvalidArgument, std::string("invalid YAML in the kubeconfig: ") + error.what());
  }
}

}  // namespace

std::string KubeConfig::where() const { return fmt::format("{}://{}:{}{}", tls ? "https" : "http", host, port, path); }

KubeConfig KubeConfig::WithCurrentFiles() const {
  KubeConfig now = *this;
  for (const auto& [file, pem] : {std::pair(&ca_file, &now.ca_pem),
                                  {&client_certificate_file, &now.client_certificate_pem},
                                  {&client_key_file, &now.client_key_pem}}) {
    if (file->empty()) continue;
    if (auto text = ReadSmallFile(*file)) *pem = std::move(*text);
  }
  return now;
}

Result<KubeConfig> InClusterConfig(const std::string& directory) {
  const std::filesystem::path path(directory);
  KubeConfig config;
  config.host = Variable("KUBERNETES_SERVICE_HOST");
  if (config.host.empty()) return Fail(Errc::kNotFound, "not running in a pod: KUBERNETES_SERVICE_HOST is not set");
  const auto port = ParsePort(Variable("KUBERNETES_SERVICE_PORT"));
  if (!port) return Fail(port.error().code, "KUBERNETES_SERVICE_PORT: " + port.error().message);
  config.port = *port;
  config.token_file = (path / "token").string();
  if (!std::filesystem::exists(path / "token")) {
    return Fail(Errc::kNotFound, "no service account token in " + directory + ": check automountServiceAccountToken");
  }
  config.ca_file = (path / "ca.crt").string();
  auto authority = ReadSmallFile(config.ca_file);
  if (!authority) return Fail(authority.error());
  config.ca_pem = *authority;
  const auto own = ReadSmallFile((path / "namespace").string());
  if (own && !Trimmed(*own).empty()) config.default_namespace = Trimmed(*own);
  return config;
}

Result<KubeConfig> ParseKubeConfig(const std::string& yaml, const std::string& context, const std::string& directory) {
  return ParseKubeConfigs({{yaml, directory}}, context);
}

Result<KubeConfig> LoadKubeConfig(const std::string& path, const std::string& context) {
  const auto text = ReadSmallFile(path, kKubeConfigBytesMax);
  if (!text) return Fail(text.error());
  return ParseKubeConfig(*text, context, std::filesystem::path(path).parent_path().string());
}

Result<KubeConfig> LoadKubeConfigs(const std::string& paths) {
  std::vector<std::pair<std::string, std::string>> texts;
  std::istringstream list(paths);
  std::string path;
  Error unread{Errc::kNotFound, "KUBECONFIG contains no file name"};
  while (std::getline(list, path, ':')) {
    if (Trimmed(path).empty()) continue;
    auto text = ReadSmallFile(path, kKubeConfigBytesMax);
    if (text) {
      texts.emplace_back(std::move(*text), std::filesystem::path(path).parent_path().string());
    } else if (text.error().code == Errc::kNotFound) {
      unread = text.error();  // kubectl ignores missing files too.
    } else {
      return Fail(text.error());
    }
  }
  if (texts.empty()) return Fail(unread);
  return ParseKubeConfigs(texts, "");
}

Result<KubeConfig> FindKubeConfig(const std::string& path) {
  if (!path.empty()) return LoadKubeConfig(path);
  if (!Variable("KUBERNETES_SERVICE_HOST").empty()) return InClusterConfig();
  if (const std::string named = Variable("KUBECONFIG"); !named.empty()) return LoadKubeConfigs(named);
  return LoadKubeConfig(Variable("HOME") + "/.kube/config");
}

}  // namespace dynamo::kube

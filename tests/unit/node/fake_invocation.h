// Fake arguments, environment and files for LoadConfig.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/config/config.h"

namespace dynamo {

struct FakeInvocation {
  std::vector<std::string> arguments = {"--data-dir", "/data"};
  std::map<std::string, std::string> environment;
  std::map<std::string, std::string> files;
  std::set<std::string> directories;

  Result<LoadedConfig> Load() const {
    return LoadConfig({arguments,
                       [this](const std::string& name) -> std::optional<std::string> {
                         const auto found = environment.find(name);
                         if (found == environment.end()) return std::nullopt;
                         return found->second;
                       },
                       [this](const std::string& path) -> Result<std::string> {
                         const auto found = files.find(path);
                         if (found == files.end()) return Fail(Errc::kNotFound, "cannot read " + path);
                         return found->second;
                       },
                       [this](const std::string& path) { return directories.contains(path); }, Names()});
  }
  std::vector<std::string> Names() const {
    std::vector<std::string> names;
    for (const auto& [name, value] : environment) names.push_back(name);
    return names;
  }
  NodeConfig Config() const {
    auto loaded = Load();
    EXPECT_TRUE(loaded.has_value()) << loaded.error().message;
    return loaded ? std::move(loaded->config) : NodeConfig{};
  }
  std::string ErrorText() const {
    const auto loaded = Load();
    EXPECT_FALSE(loaded.has_value());
    return loaded ? "" : loaded.error().message;
  }
  FakeInvocation& With(std::vector<std::string> more) {
    arguments.insert(arguments.end(), more.begin(), more.end());
    return *this;
  }
  FakeInvocation& File(const std::string& text) {
    files["node.yaml"] = text;
    return With({"--config", "node.yaml"});
  }
};

}  // namespace dynamo

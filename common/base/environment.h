// The environment of the process.
#pragma once

#include <cstdlib>
#include <optional>
#include <string>

namespace dynamo {

// nullopt: the variable is not set.
inline std::optional<std::string> EnvironmentVariable(const std::string& name) {
  const char* const value = std::getenv(name.c_str());  // NOLINT(concurrency-mt-unsafe): no thread sets one.
  if (value == nullptr) return std::nullopt;
  return value;
}

}  // namespace dynamo

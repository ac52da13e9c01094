// The names of bucket types that an API needs as consistent types. A creation that names no policy is refused. Programs
// may have chosen such a name for objects before it had a meaning, so a policy that is named counts.
#pragma once

#include <string_view>

namespace dynamo {

// For a message: what needs the type. Empty: the name has no such meaning.
inline std::string_view ApiOfConsistentType(std::string_view name) {
  if (name == "tables") return "the tables of DynamoDB clients";
  return name == "redis-consistent" ? "the Redis databases 100 to 115" : "";
}

}  // namespace dynamo

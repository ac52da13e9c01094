// What the audit trail records; see docs/audit.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace dynamo {

// Each level includes those before it.
enum class AuditLevel : uint8_t { kOff, kManagement, kWrites, kAll };

struct AuditOptions {
  AuditLevel level = AuditLevel::kManagement;
  std::vector<std::string> tables = {};  // Whose items are recorded; a name may end with *. Empty: all.
};

}  // namespace dynamo

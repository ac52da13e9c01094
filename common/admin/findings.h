// What is wrong with a cluster, as `dynamoctl doctor` and the console show it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/admin/types.h"

namespace dynamo::admin {

// The levels of a finding. Grave: requests fail, or data or access is at risk.
inline constexpr char kGrave[] = "grave", kWarning[] = "warning", kNote[] = "note";

// Begins the zone of a member that has none but its machine.
inline constexpr char kMachineZonePrefix[] = "machine:";

struct Finding {
  std::string id;  // For programs, as in "member-down".
  std::string level;
  std::string text;
  std::string remedy;       // Commands and names are between backticks.
  std::string page;         // Of the manual, from the root of the source tree, with its anchor.
  std::string member = {};  // The id of the member that it is about, if it is about one.

  void Visit(auto& v) {
    v("id", id), v("level", level), v("text", text), v("remedy", remedy), v("page", page), v("member", member);
  }
};

// GET /findings?checklist=BOOLEAN
struct Findings {
  std::vector<Finding> findings;  // Worst first.
  std::string backup_url = {};    // Of a backup that a member has made since its start; empty: there is none.

  void Visit(auto& v) { v("findings", findings), v("backupURL", backup_url); }
};

void SortWorstFirst(std::vector<Finding>* findings);

// "a", "a and b", "a, b, c and 5 others".
std::string NamesText(const std::vector<std::string>& names, ptrdiff_t named_max = 3);

// The partitions in which a consistent bucket type has no majority. `safety` is not condensed.
std::vector<uint32_t> PartitionsWithoutMajority(const Safety& safety, const Topology& topology);

}  // namespace dynamo::admin

#include "node/api/admin/table_disk.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "common/admin/json.h"

namespace dynamo {
namespace {

void AddPartOfMember(const admin::TableDisk::Part& added, admin::TableDisk* sum) {
  const auto same = std::ranges::find_if(
      sum->parts, [&added](const auto& part) { return part.part == added.part && part.index == added.index; });
  if (same == sum->parts.end()) return sum->parts.push_back(added);
  same->bytes += added.bytes;
  same->bytes_max = std::max(same->bytes_max, added.bytes);
}

}  // namespace

// The names of tables and indexes need no escapes.
std::string MetricsTextOf(std::vector<table::PartOnDisk> parts) {
  constexpr size_t kSeriesMax = 200;
  std::ranges::sort(parts, std::greater(), &table::PartOnDisk::bytes);
  parts.resize(std::min(parts.size(), kSeriesMax));
  std::string text =
      "# HELP dynamo_table_disk_bytes What the items, each index and the stream of a table take of this node's files\n"
      "# TYPE dynamo_table_disk_bytes gauge\n";
  for (const auto& [table, part, index, bytes] : parts)
    text +=
        fmt::format("dynamo_table_disk_bytes{{table=\"{}\",part=\"{}\",index=\"{}\"}} {}\n", table, part, index, bytes);
  return text;
}

admin::TableDisk OwnDiskOfTable(std::span<const table::PartOnDisk> parts, std::string_view table) {
  admin::TableDisk disk;
  for (const table::PartOnDisk& part : parts) {
    if (part.table == table) disk.parts.push_back({part.part, part.index, part.bytes, part.bytes});
  }
  return disk;
}

Async<admin::TableDisk> DiskOfTable(AdminHandler* handler, std::string table) {
  const auto topology = handler->CurrentTopology();
  const std::vector<NodeId> members = topology->MemberIds();
  AdminCall call{"GET", kTableDiskTarget, std::move(table)};
  const auto replies = co_await handler->CallMembers(members, std::move(call));
  admin::TableDisk sum;
  for (size_t i = 0; i < members.size(); ++i) {
    const bool has_answered = replies[i] && replies[i]->status == 200;
    const auto disk = admin::FromJson<admin::TableDisk>(has_answered ? replies[i]->body : std::string_view());
    if (!disk) sum.unanswered.push_back(topology->Find(members[i])->name);
    for (const admin::TableDisk::Part& part : disk.value_or(admin::TableDisk()).parts) AddPartOfMember(part, &sum);
  }
  co_return sum;
}

}  // namespace dynamo

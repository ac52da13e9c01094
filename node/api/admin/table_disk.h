// Reports what tables take of the disks, in the metrics and in GET /tables/NAME.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/admin/table_disk.h"
#include "node/env/handler/admin_handler.h"
#include "node/env/handler/table_handler.h"

namespace dynamo {

// Asks a member for its admin::TableDisk, with the name of a table as the body.
inline constexpr char kTableDiskTarget[] = "table-disk";

// Of the largest parts.
std::string MetricsTextOf(std::vector<table::PartOnDisk> parts);
admin::TableDisk OwnDiskOfTable(std::span<const table::PartOnDisk> parts, std::string_view table);
// Of all members. `handler` outlives the call, and has a topology.
Async<admin::TableDisk> DiskOfTable(AdminHandler* handler, std::string table);

}  // namespace dynamo

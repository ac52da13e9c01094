// Converts what concerns sites from and to the admin API.
#pragma once

#include "common/admin/sites.h"
#include "node/env/handler/site_handler.h"

namespace dynamo {

// nullopt: the operation of this type does not concern sites.
std::optional<ChangeSites::Kind> KindOfSiteOperation(std::string_view type);
ChangeSites FromAdmin(const admin::SiteOperation& operation, ChangeSites::Kind kind);
admin::Sites ToAdmin(const Topology& topology, const std::vector<SiteStatus>& statuses);

}  // namespace dynamo

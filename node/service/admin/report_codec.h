// A member's report for administrators, encoded and decoded.
#pragma once

#include "node/env/handler/admin_handler.h"
#include "node/protocol/peer.pb.h"

namespace dynamo {

void ToProto(const MemberReport& report, peer::MemberReport* out);
// Sets `answered`, and not the node. kCorrupt: invalid shares.
Result<MemberReport> ReportOf(const peer::MemberReport& message);

}  // namespace dynamo

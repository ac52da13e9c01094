// Replaces the protocol versions of a node by those of another release.
#include "node/protocol/protocol_versions.h"

namespace dynamo {

constinit const ProtocolVersions kProtocolVersions{.oldest = DYNAMO_OLDEST_VERSION, .newest = DYNAMO_NEWEST_VERSION};

}  // namespace dynamo

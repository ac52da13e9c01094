#include "node/protocol/protocol_versions.h"

namespace dynamo {

constinit const ProtocolVersions kProtocolVersions{.oldest = 1, .newest = 12};

}  // namespace dynamo

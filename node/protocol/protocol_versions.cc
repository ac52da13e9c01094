#include "node/protocol/protocol_versions.h"

namespace dynamo {

constinit const ProtocolVersions kProtocolVersions{.oldest = 1, .newest = 13};

}  // namespace dynamo

#include "node/protocol/protocol_versions.h"

namespace dynamo {

constinit const ProtocolVersions kProtocolVersions{.oldest = 13, .newest = 14};

}  // namespace dynamo

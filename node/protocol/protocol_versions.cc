#include "node/protocol/protocol_versions.h"

namespace dynamo {

constinit const ProtocolVersions kProtocolVersions{.oldest = 1, .newest = 14};

}  // namespace dynamo

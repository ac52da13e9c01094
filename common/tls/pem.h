// Reads PEM certificates and keys; tolerates the defects of files that were copied or concatenated
// by hand.
#pragma once

#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/tls/openssl.h"

namespace dynamo {

// All certificates of a file. kInvalidArgument: the file has no certificate, or one of them cannot
// be read.
Result<std::vector<openssl::Certificate>> ReadCertificates(std::string_view pem);

// A private key without a password.
Result<openssl::Key> ReadPrivateKey(std::string_view pem);

}  // namespace dynamo

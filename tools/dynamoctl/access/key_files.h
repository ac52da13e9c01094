// Files with certificates, private keys and other secrets.
#pragma once

#include <filesystem>
#include <functional>
#include <string>

#include "common/base/result.h"
#include "common/tls/authority.h"

namespace dynamo::ctl {

enum class Readers { kOwner, kAll };

Status WriteTextFile(const std::filesystem::path& path, const std::string& text, Readers readers);
Result<std::string> ReadPem(const std::string& path);

// Makes a certificate for a new private key.
using MakeCertificate = std::function<Result<KeyPair>(const std::string& key)>;
// Of NAME.crt and NAME.key, which are written if neither exists.
Result<KeyPair> ReadOrMakeKeyPair(const std::filesystem::path& name, const MakeCertificate& make);

}  // namespace dynamo::ctl

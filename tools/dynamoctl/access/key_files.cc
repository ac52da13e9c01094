#include "tools/dynamoctl/access/key_files.h"

#include <fmt/format.h>

#include "common/base/small_file.h"
#include "tools/dynamoctl/output_file.h"

namespace dynamo::ctl {

namespace fs = std::filesystem;

Status WriteTextFile(const fs::path& path, const std::string& text, Readers readers) {
  OutputFile file(path);
  if (Status opened = file.Open(); !opened) return opened;
  std::error_code error;
  if (readers == Readers::kOwner)
    fs::permissions(file.incomplete_path(), fs::perms::owner_read | fs::perms::owner_write, error);
  if (error) return Fail(Errc::kStorage, fmt::format("cannot protect {}: {}", path.string(), error.message()));
  file.stream() << text;
  return file.Commit();
}

Result<std::string> ReadPem(const std::string& path) {
  return ReadSmallFile(path).and_then([&path](const std::string& bytes) { return DecodeText(bytes, path); });
}

Result<KeyPair> ReadOrMakeKeyPair(const fs::path& name, const MakeCertificate& make) {
  const std::string certificate = name.string() + ".crt", key = name.string() + ".key";
  std::error_code error;
  if (fs::exists(certificate, error) || fs::exists(key, error)) {
    return ReadPem(certificate).and_then([&key](const std::string& text) {
      return ReadPem(key).map([&text](std::string secret) { return KeyPair{text, std::move(secret)}; });
    });
  }
  Result<KeyPair> made = GenerateP256Key().and_then(make);
  if (!made) return made;
  fs::create_directories(name.parent_path(), error);
  return WriteTextFile(key, made->key, Readers::kOwner)
      .and_then([&] { return WriteTextFile(certificate, made->certificate, Readers::kAll); })
      .map([&made] { return *made; });
}

}  // namespace dynamo::ctl

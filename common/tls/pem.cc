#include "common/tls/pem.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <utility>

#include "common/base/small_file.h"
#include "common/base/text.h"
#include "common/tls/refusal.h"

namespace dynamo {
namespace {

// The end of one marker directly followed by the next one.
constexpr std::string_view kJoined = "----------BEGIN ";

constexpr char kIsUtf16[] = "is UTF-16; save it as UTF-8";

// Keeps OpenSSL from asking for a password on the terminal.
int NoPassword(char*, int, int, void*) { return 0; }

// Puts each marker on its own line and removes blanks around lines, since OpenSSL skips markers that
// are not at the beginning of a line.
std::string PlainPem(std::string_view pem) {
  // Text between certificates may be in any encoding.
  const std::string text = DecodeText(pem, "").value_or(std::string(pem));
  std::string out;
  for (std::string_view rest = text; !rest.empty();) {
    const size_t end = std::min(rest.find('\n'), rest.size());
    out.append(Trimmed(rest.substr(0, end))) += '\n';
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  for (size_t at = out.find(kJoined); at != std::string::npos; at = out.find(kJoined, at)) out.insert(at + 5, "\n");
  return out;
}

// DER begins with a SEQUENCE of more than 127 bytes, which text never does.
bool IsDer(std::string_view bytes) { return bytes.starts_with("\x30\x82") || bytes.starts_with("\x30\x81"); }

// Whether the error only says that there are no further objects.
bool IsEndOfPem(unsigned long error) {
  return ERR_GET_LIB(error) == ERR_LIB_PEM && ERR_GET_REASON(error) == PEM_R_NO_START_LINE;
}

size_t CountMarkers(std::string_view text) {
  constexpr std::string_view kMarker = "CERTIFICATE-----";
  size_t count = 0;
  for (size_t at = text.find(kMarker); at != std::string_view::npos; at = text.find(kMarker, at + 1)) ++count;
  return count;
}

}  // namespace

Result<std::vector<openssl::Certificate>> ReadCertificates(std::string_view pem) {
  const auto refuse = [](std::string why) { return Fail(Errc::kInvalidArgument, std::move(why)); };
  if (IsDer(pem)) return refuse("is in DER format: convert it to PEM with openssl x509 -inform DER");
  if (IsUtf16(pem)) return refuse(kIsUtf16);
  const std::string text = PlainPem(pem);
  const openssl::Memory in = openssl::Reading(text);
  std::vector<openssl::Certificate> out;
  ERR_clear_error();
  while (openssl::Certificate next{PEM_read_bio_X509(in.get(), nullptr, NoPassword, nullptr)}) {
    out.push_back(std::move(next));
  }
  if (!IsEndOfPem(ERR_peek_last_error())) {
    return refuse(fmt::format("cannot read certificate {} of the file: {}", out.size() + 1, TakeOpensslError()));
  }
  ERR_clear_error();
  const size_t markers = CountMarkers(text);
  if (markers == 0) return refuse("contains no PEM certificate");
  if (markers != 2 * out.size()) {
    return refuse(
        fmt::format("contains {} valid certificates and one with an incomplete BEGIN or END line", out.size()));
  }
  return out;
}

Result<openssl::Key> ReadPrivateKey(std::string_view pem) {
  if (IsUtf16(pem)) return Fail(Errc::kInvalidArgument, kIsUtf16);
  const std::string text = PlainPem(pem);
  const openssl::Memory in = openssl::Reading(text);
  ERR_clear_error();
  openssl::Key key(PEM_read_bio_PrivateKey(in.get(), nullptr, NoPassword, nullptr));
  if (key) return key;
  return Fail(Errc::kInvalidArgument, "contains no PEM key without a password: " + TakeOpensslError());
}

}  // namespace dynamo

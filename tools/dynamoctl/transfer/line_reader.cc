#include "tools/dynamoctl/transfer/line_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/locale/utf.hpp>
#include <cerrno>
#include <cstring>
#include <istream>
#include <utility>

#include "common/base/text.h"

namespace dynamo::ctl {
namespace {

namespace utf = boost::locale::utf;
using Utf8 = utf::utf_traits<char>;
using Utf16 = utf::utf_traits<char16_t>;

constexpr size_t kChunkBytes = 64u << 10;
// More than the largest object as JSON, with an escape for each byte.
constexpr size_t kLineBytesMax = size_t{400} << 20;

// The characters 80 to 9F, which differ from Unicode; 0: undefined.
constexpr char16_t kWindows1252[] = {0x20AC, 0,      0x201A, 0x0192, 0x201E, 0x2026, 0x2020, 0x2021,
                                     0x02C6, 0x2030, 0x0160, 0x2039, 0x0152, 0,      0x017D, 0,
                                     0,      0x2018, 0x2019, 0x201C, 0x201D, 0x2022, 0x2013, 0x2014,
                                     0x02DC, 0x2122, 0x0161, 0x203A, 0x0153, 0,      0x017E, 0x0178};

bool IsAscii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
}

// False: a byte is undefined.
bool AppendWindows1252(std::string_view text, std::string* out) {
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool differs = byte >= 0x80 && byte < 0xA0;
    const utf::code_point point = differs ? kWindows1252[byte - 0x80] : byte;
    if (differs && point == 0) return false;
    Utf8::encode(point, std::back_inserter(*out));
  }
  return true;
}

}  // namespace

bool ConcernsOneLine(const Error& error) {
  return error.code == Errc::kInvalidArgument && error.message.starts_with("line ");
}

tl::unexpected<Error> LineReader::Invalid(std::string_view what) const {
  return Fail(Errc::kInvalidArgument, fmt::format("line {}: {}", number_, what));
}

Result<bool> LineReader::Next(std::string* line) {
  line->clear();
  bool found = false;
  while (true) {
    if (at_ == text_.size()) {
      const auto more = Fill();
      if (!more) return Fail(more.error());
      if (!*more) break;
    }
    if (std::exchange(after_return_, false) && text_[at_] == '\n') {
      ++at_;
      continue;
    }
    found = true;
    const size_t end = std::min(text_.find_first_of("\r\n", at_), text_.size());
    line->append(text_, at_, end - at_);
    at_ = end;
    if (end < text_.size()) {
      after_return_ = text_[at_++] == '\r';
      break;
    }
    if (line->size() > kLineBytesMax) break;
  }
  if (!found) return false;
  ++number_;
  if (line->size() > kLineBytesMax) return Invalid("is too long");
  if (Status decoded = DecodeLine(line); !decoded) return Fail(decoded.error());
  return true;
}

Result<bool> LineReader::Fill() {
  text_.clear();
  at_ = 0;
  while (text_.empty()) {
    const size_t kept = raw_.size();
    raw_.resize(kept + kChunkBytes);
    in_->read(raw_.data() + kept, kChunkBytes);
    const auto read = static_cast<size_t>(in_->gcount());
    raw_.resize(kept + read);
    if (in_->bad()) {
      return Fail(Errc::kStorage, fmt::format("cannot read line {}: {}", number_ + 1, std::strerror(errno)));
    }
    if (bytes_read_ == 0) {
      if (Status set = SetEncoding(); !set) return Fail(set.error());
    }
    bytes_read_ += read;
    if (encoding_ == Encoding::kLittleUtf16 || encoding_ == Encoding::kBigUtf16) {
      if (Status decoded = DecodeUtf16(/*last=*/read == 0); !decoded) return Fail(decoded.error());
    } else {
      std::swap(text_, raw_);
    }
    if (read == 0) break;
  }
  return !text_.empty();
}

Status LineReader::SetEncoding() {
  static constexpr std::pair<std::string_view, Encoding> kMarks[] = {
      {"\xEF\xBB\xBF", Encoding::kUtf8}, {"\xFF\xFE", Encoding::kLittleUtf16}, {"\xFE\xFF", Encoding::kBigUtf16}};
  if (raw_.starts_with("PK\x03\x04")) {
    return Fail(Errc::kInvalidArgument, "this is a workbook or an archive: save the sheet as CSV");
  }
  if (raw_.starts_with("\x1f\x8b") || raw_.starts_with("\x28\xb5\x2f\xfd")) {
    return Fail(Errc::kInvalidArgument,
                "the file is compressed: unpack it, for example with gzip -dc or zstd -dc; for the export of a table, "
                "name its folder instead");
  }
  for (const auto& [mark, encoding] : kMarks) {
    if (!raw_.starts_with(mark)) continue;
    encoding_ = encoding;
    raw_.erase(0, mark.size());
    break;
  }
  return {};
}

Status LineReader::DecodeUtf16(bool last) {
  const size_t high = encoding_ == Encoding::kLittleUtf16 ? 1 : 0;
  std::u16string units;
  for (size_t i = 0; i + 1 < raw_.size(); i += 2) {
    units += static_cast<char16_t>(static_cast<unsigned char>(raw_[i + high]) << 8 |
                                   static_cast<unsigned char>(raw_[i + 1 - high]));
  }
  const char16_t* at = units.data();
  const char16_t* const end = at + units.size();
  while (at != end) {
    const char16_t* next = at;
    const utf::code_point point = Utf16::decode(next, end);
    // The other half of the character follows with the next chunk.
    if (point == utf::incomplete && !last) break;
    if (!utf::is_valid_codepoint(point)) return Fail(Errc::kInvalidArgument, "the file is not valid UTF-16");
    Utf8::encode(point, std::back_inserter(text_));
    at = next;
  }
  raw_.erase(0, 2 * static_cast<size_t>(at - units.data()));
  if (last && !raw_.empty()) return Fail(Errc::kInvalidArgument, "the file is truncated UTF-16");
  return {};
}

Status LineReader::DecodeLine(std::string* line) {
  if (encoding_ == Encoding::kLittleUtf16 || encoding_ == Encoding::kBigUtf16 || IsAscii(*line)) return {};
  const bool utf8 = FindInvalidUtf8(*line) == std::string::npos;
  const Encoding encoding = utf8 ? Encoding::kUtf8 : Encoding::kWindows1252;
  if (encoding_ == Encoding::kUnknown) encoding_ = encoding;
  if (encoding_ != encoding) {
    return Invalid(utf8 ? "is UTF-8, unlike the lines before; save the file as UTF-8"
                        : "is not UTF-8, unlike the lines before; save the file as UTF-8");
  }
  if (utf8) return {};
  if (windows_line_ == 0) windows_line_ = number_;
  std::string decoded;
  if (!AppendWindows1252(*line, &decoded)) return Invalid("is neither UTF-8 nor Windows-1252; save the file as UTF-8");
  *line = std::move(decoded);
  return {};
}

}  // namespace dynamo::ctl

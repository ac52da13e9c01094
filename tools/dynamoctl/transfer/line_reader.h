// Reads the lines of text files as spreadsheets and editors save them.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace dynamo::ctl {

// Whether an error of reading a line leaves the lines after it readable.
bool ConcernsOneLine(const Error& error);

// Accepts UTF-8, UTF-16 with a byte-order mark, and Windows-1252; and the line ends of Unix, Windows and old Macs.
class LineReader {
 public:
  // `in` outlives this.
  explicit LineReader(std::istream* in) : in_(in) {}

  // Reads the next line as UTF-8, without its end; false: there is none. kInvalidArgument: the file is no text, or has
  // several encodings. kStorage: it cannot be read.
  Result<bool> Next(std::string* line);

  uint64_t number() const { return number_; }  // Of the last line, from 1.
  uint64_t bytes_read() const { return bytes_read_; }
  // The first line with characters of Windows-1252; 0: none.
  uint64_t windows_line() const { return windows_line_; }

 private:
  enum class Encoding { kUnknown, kUtf8, kWindows1252, kLittleUtf16, kBigUtf16 };

  Result<bool> Fill();
  Status SetEncoding();
  Status DecodeUtf16(bool last);
  Status DecodeLine(std::string* line);
  tl::unexpected<Error> Invalid(std::string_view what) const;

  std::istream* in_;
  Encoding encoding_ = Encoding::kUnknown;
  std::string raw_;   // Bytes read, but not decoded.
  std::string text_;  // Decoded, if the encoding is UTF-16.
  size_t at_ = 0;     // Within text_.
  bool after_return_ = false;
  uint64_t number_ = 0, bytes_read_ = 0, windows_line_ = 0;
};

}  // namespace dynamo::ctl

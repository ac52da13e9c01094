// Reads the lines of text files as spreadsheets and editors save them.
#pragma once

#include <iconv.h>

#include <cstdint>
#include <iosfwd>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include "common/base/result.h"

namespace dynamo::ctl {

// Accepts UTF-8 with or without a byte-order mark, or the encoding that the user names; and the line ends of Unix,
// Windows and old Macs.
class LineReader {
 public:
  // `in` outlives this. Errors call it `name`.
  LineReader(std::istream* in, std::string name) : in_(in), name_(std::move(name)) {}

  // Call it before Next. kInvalidArgument: iconv does not know the encoding.
  Status SetEncoding(const std::string& encoding);

  // Reads the next line as UTF-8, without its end; false: there is none. kInvalidArgument: the file is no text, or the
  // line is too long or in another encoding. kStorage: the file cannot be read.
  Result<bool> Next(std::string* line);
  // Whether an error has left the rest of the file unreadable.
  bool failed() const { return failed_; }

  uint64_t number() const { return number_; }  // Of the last line, from 1.
  uint64_t bytes_read() const { return bytes_read_; }

 private:
  Result<bool> ReadLine(std::string* line);
  // Replaces the text by the next part of the file. False: there is none.
  Result<bool> Fill();
  // Moves what can be converted from the raw bytes to the text. `last`: no further bytes follow.
  Status Convert(bool last);

  std::istream* in_;
  std::string name_, encoding_;
  std::unique_ptr<std::remove_pointer_t<iconv_t>, int (*)(iconv_t)> converter_{nullptr, iconv_close};  // Null: UTF-8.
  std::string raw_;  // Bytes read, but not converted.
  std::string text_;
  size_t at_ = 0;  // Within text_.
  bool after_return_ = false, failed_ = false;
  uint64_t number_ = 0, bytes_read_ = 0;
};

}  // namespace dynamo::ctl

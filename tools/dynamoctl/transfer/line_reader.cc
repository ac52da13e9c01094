#include "tools/dynamoctl/transfer/line_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <istream>
#include <string_view>

#include "common/base/small_file.h"

namespace dynamo::ctl {
namespace {

constexpr size_t kChunkBytes = 64u << 10;
// More than the largest object as JSON, with an escape for each byte.
constexpr size_t kLineBytesMax = size_t{400} << 20;

Status CheckIsNotPacked(std::string_view head) {
  if (head.starts_with("PK\x03\x04")) {
    return Fail(Errc::kInvalidArgument, "this is a workbook or an archive: save the sheet as CSV");
  }
  if (head.starts_with("\x1f\x8b") || head.starts_with("\x28\xb5\x2f\xfd")) {
    return Fail(Errc::kInvalidArgument,
                "the file is compressed: unpack it, for example with gzip -dc or zstd -dc; for the export of a table, "
                "name its folder instead");
  }
  return {};
}

}  // namespace

Status LineReader::SetEncoding(const std::string& encoding) {
  iconv_t converter = iconv_open("UTF-8", encoding.c_str());
  if (reinterpret_cast<intptr_t>(converter) == -1) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("--encoding: this system cannot convert from {}; use a name that iconv -l lists, or save "
                            "the file as UTF-8",
                            encoding));
  }
  converter_.reset(converter);
  encoding_ = encoding;
  return {};
}

Result<bool> LineReader::Next(std::string* line) {
  Result<bool> found = ReadLine(line);
  failed_ = !found.has_value();
  if (!found || !*found) return found;
  const auto text = Utf8Text(*line, name_, ++number_);
  if (!text) return Fail(text.error().code, text.error().message + ", or name its encoding with --encoding");
  line->erase(0, line->size() - text->size());
  return true;
}

Result<bool> LineReader::ReadLine(std::string* line) {
  line->clear();
  while (true) {
    if (at_ == text_.size()) {
      const auto more = Fill();
      if (!more) return Fail(more.error());
      if (!*more) return !line->empty();
    }
    if (std::exchange(after_return_, false) && text_[at_] == '\n') {
      ++at_;
      continue;
    }
    const size_t end = std::min(text_.find_first_of("\r\n", at_), text_.size());
    line->append(text_, at_, end - at_);
    at_ = end;
    if (line->size() > kLineBytesMax) {
      return Fail(Errc::kInvalidArgument,
                  fmt::format("{}:{} is longer than {} MiB", name_, number_ + 1, kLineBytesMax >> 20));
    }
    if (end == text_.size()) continue;
    after_return_ = text_[at_++] == '\r';
    return true;
  }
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
      if (Status plain = CheckIsNotPacked(raw_); !plain) return Fail(plain.error());
    }
    bytes_read_ += read;
    if (converter_ == nullptr) {
      std::swap(text_, raw_);
    } else if (Status converted = Convert(/*last=*/read == 0); !converted) {
      return Fail(converted.error());
    }
    if (read == 0) break;
  }
  return !text_.empty();
}

Status LineReader::Convert(bool last) {
  text_.resize(4 * kChunkBytes);  // A character has at most four bytes in UTF-8.
  char* from = raw_.data();
  char* to = text_.data();
  size_t left = raw_.size(), room = text_.size();
  // Without input, iconv gives up a character that it has held back for a possible accent.
  iconv(converter_.get(), raw_.empty() ? nullptr : &from, &left, &to, &room);
  // EINVAL: the rest of a character follows with the next chunk.
  const bool stuck = left > 0 && (last || errno == EILSEQ);
  raw_.erase(0, raw_.size() - left);
  text_.resize(text_.size() - room);
  // The lines before a wrong byte are read first, so that the error has its line.
  if (!stuck || !text_.empty()) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("{}:{} is not {}; correct --encoding, or that line", name_, number_ + 1, encoding_));
}

}  // namespace dynamo::ctl

// Compresses exports and the console's files in gzip's format.
#pragma once

#include <memory>
#include <string_view>

#include "common/base/bytes.h"

struct z_stream_s;

namespace dynamo {

// Makes one file of a single member, because some readers stop after the first member.
class GzipWriter {
 public:
  enum class Effort { kFastest, kUsual };

  explicit GzipWriter(Effort effort);
  ~GzipWriter();
  GzipWriter(const GzipWriter&) = delete;
  GzipWriter& operator=(const GzipWriter&) = delete;

  void Add(std::string_view plain);
  // Without the last few kilobytes.
  size_t compressed_bytes() const { return compressed_.size(); }
  // Returns the file, and begins the next one.
  Bytes Finish();

 private:
  void Deflate(std::string_view plain, int flush);

  std::unique_ptr<z_stream_s> stream_;
  Bytes compressed_;
};

}  // namespace dynamo

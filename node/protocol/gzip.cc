#include "node/protocol/gzip.h"

#include <zlib.h>

#include <utility>

#include "common/base/check.h"

namespace dynamo {

GzipWriter::GzipWriter(Effort effort) : stream_(std::make_unique<z_stream>()) {
  constexpr int kWindowWithHeader = 16 + MAX_WBITS, kMemoryLevel = 8;
  const int level = effort == Effort::kFastest ? Z_BEST_SPEED : Z_DEFAULT_COMPRESSION;
  const int begun = deflateInit2(stream_.get(), level, Z_DEFLATED, kWindowWithHeader, kMemoryLevel, Z_DEFAULT_STRATEGY);
  DYNAMO_CHECK(begun == Z_OK);
}

GzipWriter::~GzipWriter() { deflateEnd(stream_.get()); }

void GzipWriter::Add(std::string_view plain) { Deflate(plain, Z_NO_FLUSH); }

Bytes GzipWriter::Finish() {
  Deflate({}, Z_FINISH);
  deflateReset(stream_.get());
  return std::exchange(compressed_, {});
}

void GzipWriter::Deflate(std::string_view plain, int flush) {
  constexpr uInt kOutputBytes = 32u << 10;
  stream_->next_in = reinterpret_cast<Bytef*>(const_cast<char*>(plain.data()));  // Which zlib only reads.
  stream_->avail_in = static_cast<uInt>(plain.size());
  do {
    const size_t before = compressed_.size();
    compressed_.resize(before + kOutputBytes);
    stream_->next_out = reinterpret_cast<Bytef*>(compressed_.data() + before);
    stream_->avail_out = kOutputBytes;
    const int outcome = deflate(stream_.get(), flush);
    DYNAMO_CHECK(outcome != Z_STREAM_ERROR);
    compressed_.resize(compressed_.size() - stream_->avail_out);
  } while (stream_->avail_out == 0);
}

}  // namespace dynamo

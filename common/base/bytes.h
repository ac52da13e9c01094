// Encoding and bounds-checked decoding of binary data.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/hash.h"

namespace dynamo {

using Bytes = std::string;

// Appends to a string that it does not own. Fixed-width numbers are big-endian, so that
// byte order is numeric order.
class ByteWriter {
 public:
  explicit ByteWriter(Bytes* out) : out_(out) {}

  void U8(uint8_t value) { out_->push_back(static_cast<char>(value)); }
  void U32(uint32_t value);
  void U64(uint64_t value);
  void Hash(const Hash128& hash);
  // LEB128: 1 to 10 bytes.
  void Varint(uint64_t value) {
    for (; value >= 0x80; value >>= 7) U8(static_cast<uint8_t>(value | 0x80));
    U8(static_cast<uint8_t>(value));
  }
  // The length as a varint, then the bytes.
  void String(std::string_view value);
  void Raw(std::string_view value) { out_->append(value); }

 private:
  Bytes* out_;
};

// Reads what ByteWriter wrote. After the first read past the end, or of a varint that is not in
// its shortest form, every read returns zero or empty and ok() is false: check ok() once, at the end.
class ByteReader {
 public:
  explicit ByteReader(std::string_view data) : data_(data) {}

  uint8_t U8() {
    const std::string_view byte = Raw(1);
    return byte.empty() ? 0 : static_cast<uint8_t>(byte[0]);
  }
  uint32_t U32();
  uint64_t U64();
  Hash128 Hash();
  uint64_t Varint() { return !data_.empty() && static_cast<uint8_t>(data_[0]) < 0x80 ? U8() : LongVarint(); }
  // A view into the data passed to the constructor.
  std::string_view String() { return Raw(Varint()); }
  std::string_view Raw(size_t size) {
    if (size > data_.size()) {
      Invalidate();
      return {};
    }
    const std::string_view out(data_.data(), size);
    data_.remove_prefix(size);
    return out;
  }
  // Reads the number of items that follow, each of at least `bytes_each` bytes. Fails if the remaining
  // data cannot contain that many, so a malicious count cannot cause a large allocation.
  size_t Count(size_t bytes_each);

  bool ok() const { return ok_; }
  bool at_end() const { return ok_ && data_.empty(); }
  size_t remaining() const { return data_.size(); }
  void Invalidate() {
    ok_ = false;
    data_ = {};
  }

 private:
  uint64_t LongVarint();

  std::string_view data_;
  bool ok_ = true;
};

// Lower-case hexadecimal.
std::string ToHex(std::string_view data);

}  // namespace dynamo

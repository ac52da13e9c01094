// Splits the byte stream of a peer into frames, in place.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "common/base/result.h"
#include "node/protocol/frame.h"

namespace dynamo {

// Has no I/O, and accepts the stream in pieces of any size. Memory use follows the bytes received, not the
// length that a header claims: at most kMinimum or twice the bytes received and not yet taken.
class FrameBuffer {
 public:
  static constexpr size_t kMinimum = 64 << 10;

  // The stream must begin with the peer's hello.
  explicit FrameBuffer(ProtocolVersions spoken = kProtocolVersions) : spoken_(spoken) {}

  // Returns the space for the next bytes, which is never empty. Invalidates the views returned by Next.
  std::span<char> Space();
  // Reports that `size` bytes were written to Space().
  void Filled(size_t size) { end_ += size; }

  // Returns the next complete frame as a view that is valid until Space is called, or nullopt if more bytes are
  // needed. After an error the stream is unusable. kUnsupported: no protocol version in common with the peer.
  Result<std::optional<ParsedFrame>> Next();

  // The newest version that both sides support; set once Next has read the peer's hello.
  std::optional<uint8_t> version() const { return version_; }

  size_t capacity() const { return capacity_; }

 private:
  Status TakeHello();
  std::string_view Unread() const { return {data_.get() + begin_, end_ - begin_}; }
  void Resize(size_t capacity);

  ProtocolVersions spoken_;
  std::optional<uint8_t> version_;
  std::unique_ptr<char[]> data_;
  size_t capacity_ = 0;
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace dynamo

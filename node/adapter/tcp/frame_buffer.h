// Splits the byte stream of a peer into frames, in place.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "common/base/headroom.h"
#include "common/base/memory_share.h"
#include "common/base/result.h"
#include "node/protocol/frame.h"

namespace dynamo {

// Has no I/O, and accepts the stream in pieces of any size. Memory use follows the bytes received, not the
// length that a header claims: at most kMinimum or twice the bytes received and not yet taken, and no more than the
// frame has.
class FrameBuffer {
 public:
  static constexpr size_t kMinimum = 64 << 10;

  // As it arrives, as a body, and as parsed; later as stored, in the disk's batch, and in a write buffer.
  static constexpr size_t kCopies = 3;
  struct Memory {
    std::optional<MemoryShare::Hold> share;
    Headroom::Reservation copies;
  };
  // Is asked once for each frame that is longer than kMinimum, with its unconfirmed header and its length. The memory
  // is held until the call of Next after that which returns the frame. nullopt: the frame is discarded as it arrives.
  using Admit = std::function<std::optional<Memory>(const FrameHeader&, size_t bytes)>;

  // The stream must begin with the peer's hello. Without `admit`, all frames are returned.
  explicit FrameBuffer(ProtocolVersions spoken = kProtocolVersions, Admit admit = nullptr)
      : spoken_(spoken), admit_(std::move(admit)) {}

  // Returns the space for the next bytes, which is never empty. Invalidates the views returned by Next.
  std::span<char> Space();
  // Reports that `size` bytes were written to Space().
  void Filled(size_t size) { end_ += size; }

  // Returns the next complete frame as a view that is valid until Space is called, or nullopt if more bytes are
  // needed. After an error the stream is unusable. kUnsupported: no protocol version in common with the peer.
  Result<std::optional<ParsedFrame>> Next();

  // Frees the memory of a long frame that Next has returned, and invalidates its view.
  void Shrink();

  // The newest version that both sides support; set once Next has read the peer's hello.
  std::optional<uint8_t> version() const { return version_; }

  size_t capacity() const { return capacity_; }
  // How much has arrived of a frame that holds memory; nullopt: there is none.
  std::optional<size_t> admitted_bytes() const {
    return memory_ && long_frame_bytes_ != 0 ? std::optional(end_ - begin_) : std::nullopt;
  }

 private:
  Status TakeHello();
  void Discard();
  std::string_view Unread() const { return {data_.get() + begin_, end_ - begin_}; }
  void Resize(size_t capacity);

  ProtocolVersions spoken_;
  Admit admit_;
  std::optional<uint8_t> version_;
  std::unique_ptr<char[]> data_;
  size_t capacity_ = 0;
  size_t begin_ = 0;
  size_t end_ = 0;
  size_t long_frame_bytes_ = 0;  // Of the frame that is arriving, if it is longer than kMinimum.
  size_t to_discard_ = 0;
  std::optional<Memory> memory_;
};

}  // namespace dynamo

// Frames that are queued for one peer and written together.
#pragma once

#include <boost/asio/buffer.hpp>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "node/env/async/async.h"
#include "node/env/transport.h"
#include "node/protocol/frame.h"

namespace dynamo {

// Small bodies are copied, since one long buffer is cheaper to write than many short ones. Large bodies are
// shared with the queues of other peers.
class FrameQueue {
 public:
  static constexpr size_t kShareBytesMin = 8 << 10;
  static constexpr size_t kChunkBytes = 64 << 10;  // Copied frames beyond this start a new buffer.

  // Frames are held back until SetVersion, because their format depends on the protocol version.
  void Append(FrameHeader header, SharedBytes body);
  void AppendRaw(std::string_view bytes);
  // Sets the protocol version of all frames, including those held back. Call it once.
  void SetVersion(uint8_t version);

  // Replaces `out` with the first queued buffers, in the order in which to write them.
  void Buffers(std::vector<asio::const_buffer>* out) const;
  // Removes `size` bytes that were written.
  void Consume(size_t size);

  // True if nothing can be written now.
  bool empty() const { return chunks_.empty(); }
  size_t waiting() const { return static_cast<size_t>(appended_ - consumed_); }
  // Offsets from the start of the stream.
  uint64_t appended() const { return appended_; }
  uint64_t consumed() const { return consumed_; }
  // Bytes in memory: queued, or written but not freed yet.
  size_t held() const { return waiting() + front_offset_; }

 private:
  static constexpr size_t kBuffersMax = 64;       // In one system call.
  static constexpr size_t kSpareMax = 256 << 10;  // Capacity kept for reuse.

  // Either copied bytes or a shared body.
  struct Chunk {
    Bytes own;
    SharedBytes shared;
    std::string_view view() const { return shared ? std::string_view(*shared) : std::string_view(own); }
  };
  Bytes& Tail();
  void Write(FrameHeader header, SharedBytes body);

  std::optional<uint8_t> version_;
  std::vector<std::pair<FrameHeader, SharedBytes>> early_;  // Frames held back until SetVersion.
  std::deque<Chunk> chunks_;
  Bytes spare_;
  size_t front_offset_ = 0;  // Bytes of the first chunk that were written.
  uint64_t appended_ = 0;
  uint64_t consumed_ = 0;
};

}  // namespace dynamo

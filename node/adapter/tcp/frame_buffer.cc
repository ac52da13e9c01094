#include "node/adapter/tcp/frame_buffer.h"

#include <algorithm>
#include <cstring>

namespace dynamo {

void FrameBuffer::Shrink() {
  if (capacity_ > kMinimum && end_ - begin_ <= kMinimum / 2) Resize(kMinimum);
}

std::span<char> FrameBuffer::Space() {
  Shrink();
  const size_t unread = end_ - begin_;
  if (unread == capacity_) {
    Resize(std::clamp(2 * capacity_, kMinimum, long_frame_bytes_ > unread ? long_frame_bytes_ : SIZE_MAX));
  } else if (begin_ > 0 && (unread == 0 || capacity_ - end_ < capacity_ / 2)) {
    std::memmove(data_.get(), data_.get() + begin_, unread);
    begin_ = 0;
    end_ = unread;
  }
  return {data_.get() + end_, capacity_ - end_};
}

Result<std::optional<ParsedFrame>> FrameBuffer::Next() {
  if (!version_) {
    if (const Status hello = TakeHello(); !hello) return Fail(hello.error());
    if (!version_) return std::nullopt;
  }
  if (long_frame_bytes_ == 0) memory_.reset();
  Discard();
  const std::string_view unread = Unread();
  if (unread.size() < kFrameLengthBytes) return std::nullopt;
  const auto length = ParseFrameLength(unread.substr(0, kFrameLengthBytes));
  if (!length) return Fail(length.error());
  const size_t bytes = kFrameLengthBytes + *length;
  if (bytes > kMinimum && long_frame_bytes_ == 0 && unread.size() >= kFrameLengthBytes + kFrameHeaderBytes) {
    if (admit_) memory_ = admit_(PeekFrameHeader(unread.substr(kFrameLengthBytes)), bytes);
    if (admit_ && !memory_) {
      to_discard_ = bytes;
      return Next();
    }
    long_frame_bytes_ = bytes;
  }
  if (unread.size() < bytes) return std::nullopt;
  long_frame_bytes_ = 0;

  const auto frame = ParseFrame(unread.substr(kFrameLengthBytes, *length), spoken_);
  if (!frame) return Fail(frame.error());
  begin_ += bytes;
  return *frame;
}

void FrameBuffer::Discard() {
  const size_t bytes = std::min(to_discard_, end_ - begin_);
  begin_ += bytes;
  to_discard_ -= bytes;
}

Status FrameBuffer::TakeHello() {
  const std::string_view start = Unread().substr(0, kPeerMagic.size());
  if (start != kPeerMagic.substr(0, start.size()))
    return Fail(Errc::kCorrupt, "unexpected first bytes: the peer is not a dynamo node");
  if (Unread().size() < kHelloBytes) return {};
  const Result<ProtocolVersions> peers = ParseHello(Unread().substr(0, kHelloBytes));
  if (!peers) return Fail(peers.error());
  const Result<uint8_t> common = CommonVersion(spoken_, *peers);
  if (!common) return Fail(common.error());
  version_ = *common;
  begin_ += kHelloBytes;
  return {};
}

void FrameBuffer::Resize(size_t capacity) {
  const std::string_view unread = Unread();
  auto data = std::make_unique_for_overwrite<char[]>(capacity);
  if (!unread.empty()) std::memcpy(data.get(), unread.data(), unread.size());
  end_ = unread.size();
  begin_ = 0;
  data_ = std::move(data);
  capacity_ = capacity;
}

}  // namespace dynamo

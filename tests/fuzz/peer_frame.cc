// The input of a connection to the peer port: the hello, frames split in any way, and all kinds of messages.
#include <algorithm>
#include <cstring>

#include "node/adapter/tcp/frame_buffer.h"
#include "node/core/topology/topology.h"
#include "node/protocol/frame.h"
#include "node/protocol/messages.h"
#include "node/service/values/forward/forward_codec.h"
#include "tests/fuzz/codec.h"

namespace {

using namespace dynamo;

// Feeds the stream in pieces of `piece` bytes and returns the number of complete frames.
size_t Stream(std::string_view stream, size_t piece) {
  FrameBuffer buffer;
  size_t frames = 0, fed = 0;
  while (fed < stream.size()) {
    const std::span<char> space = buffer.Space();
    const size_t size = std::min({piece, space.size(), stream.size() - fed});
    std::memcpy(space.data(), stream.data() + fed, size);
    buffer.Filled(size);
    fed += size;
    DYNAMO_CHECK(buffer.capacity() <= std::max(FrameBuffer::kMinimum, 2 * fed));
    for (;;) {
      const auto frame = buffer.Next();
      if (!frame) return frames;
      if (!*frame) break;
      ++frames;
      Bytes again;
      AppendFrame((*frame)->header, (*frame)->body, &again);
      DYNAMO_CHECK(stream.find(again) != std::string_view::npos);
    }
  }
  return frames;
}

// Checks that decoding an encoded message returns the same message. The first encoding may differ from the input,
// because unknown fields are dropped.
template <class Parse, class Encode>
auto ParseStable(std::string_view body, Parse parse, Encode encode) {
  auto message = parse(body);
  if (message) {
    const auto once = encode(*message);
    const auto again = parse(*once);
    DYNAMO_CHECK(again.has_value() && again->kind_case() == message->kind_case() && *encode(*again) == *once);
  }
  return message;
}

void OpenRequest(std::string_view body) {
  const auto request = ParseStable(body, ParseRequest, EncodeRequest);
  if (!request) return;
  // Nested codecs that have no fuzz target.
  if (const auto put = DecodeForward(request->forward_put())) DYNAMO_CHECK(EncodeForward(*put, {1})->size() > 0);
  if (const auto erase = DecodeForward(request->forward_delete())) DYNAMO_CHECK(EncodeForward(*erase, {1})->size() > 0);
  if (request->has_offer_topology()) (void)DecodeTopology(request->offer_topology().topology());
}

void OpenResponse(std::string_view body) {
  const auto response = ParseStable(body, ParseResponse, EncodeResponse);
  if (!response) return;
  PutRequest put;
  put.return_object = true;
  (void)DecodeForwardReply(put, *response);
  if (response->has_gossip_reply()) (void)DecodeTopology(response->gossip_reply().topology());
}

}  // namespace

// The input is a byte with the size of the pieces, then the stream. The stream is also parsed as the body of a message,
// because a fuzzer hardly ever finds the checksum of a frame.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ByteReader in(AsBytes(data, size));
  const size_t piece = size_t{in.U8()} + 1;
  const std::string_view body = in.Raw(in.remaining());
  const Bytes hello = EncodeHello(kProtocolVersions);
  Stream(body, piece);
  Stream(hello + Bytes(body), piece);
  Bytes stream = hello;
  for (const FrameKind kind : {FrameKind::kRequest, FrameKind::kResponse, FrameKind::kRefused}) {
    FrameHeader header;
    header.kind = kind;
    AppendFrame(header, body, &stream);
  }
  DYNAMO_CHECK(Stream(stream, piece) == 3);
  OpenRequest(body);
  OpenResponse(body);
  return 0;
}

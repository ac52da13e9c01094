#include "node/core/redis/key_metadata.h"

#include <algorithm>
#include <functional>

namespace dynamo::redis {
namespace {

constexpr size_t kSumBytesMin = 10, kStampBytesMin = 9;
constexpr uint8_t kKindBits = 3, kWasSetBit = 4, kFreedBit = 8;
// Clients of the other APIs can write any entry. Later stamps must not overflow.
constexpr WallMicros kStampTimeMax = kCounterMax / 2;

uint64_t ZigZag(int64_t value) { return (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63); }
int64_t UnZigZag(uint64_t value) { return static_cast<int64_t>((value >> 1) ^ (~(value & 1) + 1)); }

void WriteStamp(const Stamp& stamp, ByteWriter& out) {
  out.Varint(stamp.time);
  out.U64(stamp.writer.value);
}

Stamp ReadStamp(ByteReader& in) {
  const WallMicros time = in.Varint();
  return {time, {in.U64()}};
}

void WriteStamps(const std::vector<Stamp>& stamps, ByteWriter& out) {
  out.Varint(stamps.size());
  for (const Stamp& stamp : stamps) WriteStamp(stamp, out);
}

std::vector<Stamp> ReadStamps(ByteReader& in) {
  std::vector<Stamp> stamps;
  for (size_t left = in.Count(kStampBytesMin); left > 0; --left) stamps.push_back(ReadStamp(in));
  return stamps;
}

void WriteIncrements(const Increments& increments, ByteWriter& out) {
  out.Varint(increments.times);
  out.Varint(ZigZag(increments.sum));
}

Increments ReadIncrements(ByteReader& in) {
  const uint64_t times = in.Varint();
  return {times, UnZigZag(in.Varint())};
}

// ---- The first format: removal, expiry, kind, seen, number, and of each sum the actor and what counts

void WriteFirstFormat(const KeyMetadata& metadata, ByteWriter& out) {
  WriteStamp(metadata.removed, out);
  WriteStamp({metadata.expiry.set, {}}, out);
  out.Varint(metadata.expiry.at_ms);
  out.U8(static_cast<uint8_t>(metadata.kind));
  WriteStamps(metadata.seen, out);
  out.Varint(ZigZag(metadata.number));
  out.Varint(static_cast<uint64_t>(std::ranges::count_if(metadata.sums, &Sum::counts)));
  for (const Sum& sum : metadata.sums) {
    if (!sum.counts()) continue;
    out.U64(sum.actor.value);
    const auto left = static_cast<uint64_t>(sum.added.sum) - static_cast<uint64_t>(sum.removed.sum);
    WriteIncrements({sum.added.times - sum.removed.times, static_cast<int64_t>(left)}, out);
  }
}

KeyMetadata ReadFirstFormat(ByteReader& in, WallMicros written_at) {
  KeyMetadata metadata;
  metadata.removed = ReadStamp(in);
  metadata.expiry.set = ReadStamp(in).time;
  metadata.expiry.at_ms = in.Varint();
  metadata.kind = static_cast<Kind>(in.U8());
  metadata.was_set = metadata.kind == Kind::kString;
  metadata.seen = ReadStamps(in);
  metadata.latest = std::max({metadata.removed.time, metadata.expiry.set, written_at});
  for (const Stamp& change : metadata.seen) metadata.latest = std::max(metadata.latest, change.time);
  metadata.number = UnZigZag(in.Varint());
  for (size_t left = in.Count(kSumBytesMin); left > 0; --left) {
    const ActorId actor{in.U64()};
    metadata.sums.push_back({actor, metadata.removed.time, metadata.latest, ReadIncrements(in), {}});
  }
  return metadata;
}

// ---- The second format. Times are written as their distance from the latest one, which is mostly one byte.

void WriteLives(const KeyMetadata& metadata, ByteWriter& out) {
  const auto write_time = [&](WallMicros time) { out.Varint(metadata.latest - time); };
  out.U8(static_cast<uint8_t>(metadata.kind) | (metadata.was_set ? kWasSetBit : 0) | (metadata.freed ? kFreedBit : 0));
  out.Varint(metadata.latest);
  write_time(metadata.removed.time);
  out.U64(metadata.removed.writer.value);
  write_time(metadata.born);
  write_time(metadata.expiry.set);
  out.Varint(metadata.expiry.at_ms);
  WriteStamps(metadata.seen, out);
  WriteStamps(metadata.removals, out);
  out.Varint(ZigZag(metadata.number));
  out.Varint(metadata.sums.size());
  for (const Sum& sum : metadata.sums) {
    out.U64(sum.actor.value);
    write_time(sum.first);
    write_time(sum.last);
    WriteIncrements(sum.added, out);
    WriteIncrements(sum.removed, out);
  }
}

KeyMetadata ReadLives(ByteReader& in) {
  KeyMetadata metadata;
  const auto read_time = [&] {
    const uint64_t before = in.Varint();
    if (before > metadata.latest) in.Invalidate();
    return metadata.latest - before;
  };
  const uint8_t flags = in.U8();
  if (flags > (kKindBits | kWasSetBit | kFreedBit)) in.Invalidate();
  metadata.kind = static_cast<Kind>(flags & kKindBits);
  metadata.was_set = (flags & kWasSetBit) != 0;
  metadata.freed = (flags & kFreedBit) != 0;
  metadata.latest = in.Varint();
  metadata.removed = {read_time(), {in.U64()}};
  metadata.born = read_time();
  metadata.expiry = {read_time(), in.Varint()};
  metadata.seen = ReadStamps(in);
  metadata.removals = ReadStamps(in);
  metadata.number = UnZigZag(in.Varint());
  for (size_t left = in.Count(kSumBytesMin); left > 0; --left) {
    metadata.sums.push_back({{in.U64()}, read_time(), read_time(), ReadIncrements(in), ReadIncrements(in)});
  }
  return metadata;
}

bool HoldsInvariants(const KeyMetadata& metadata) {
  const auto by_writer = [&](const std::vector<Stamp>& stamps) {
    return std::ranges::adjacent_find(stamps, std::greater_equal(), &Stamp::writer) == stamps.end() &&
           std::ranges::all_of(stamps, [&](const Stamp& stamp) { return stamp.time <= metadata.latest; });
  };
  return metadata.kind <= Kind::kSet && metadata.latest <= kStampTimeMax && by_writer(metadata.seen) &&
         by_writer(metadata.removals) &&
         std::ranges::adjacent_find(metadata.sums, std::greater_equal(), &Sum::actor) == metadata.sums.end();
}

}  // namespace

Bytes EncodeMetadata(const KeyMetadata& metadata) {
  constexpr size_t kUsualBytes = 64;
  Bytes encoded;
  encoded.reserve(kUsualBytes);
  ByteWriter out(&encoded);
  out.U8(static_cast<uint8_t>(metadata.format));
  metadata.format == MetadataFormat::kFirst ? WriteFirstFormat(metadata, out) : WriteLives(metadata, out);
  return encoded;
}

std::optional<KeyMetadata> DecodeMetadata(std::string_view encoded, WallMicros written_at) {
  ByteReader in(encoded);
  const auto format = static_cast<MetadataFormat>(in.U8());
  if (format != MetadataFormat::kFirst && format != MetadataFormat::kLives) return std::nullopt;
  KeyMetadata metadata = format == MetadataFormat::kFirst ? ReadFirstFormat(in, written_at) : ReadLives(in);
  metadata.format = format;
  if (!in.at_end() || !HoldsInvariants(metadata)) return std::nullopt;
  return metadata;
}

}  // namespace dynamo::redis

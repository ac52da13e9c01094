#include "node/core/membership/volume_history.h"

#include <algorithm>

namespace dynamo {
namespace {

constexpr uint8_t kVolumeMarkFormat = 1;
constexpr size_t kVolumeMarkBytesMin = 1 + 8 + 1;

void WriteVolumeMark(ByteWriter& out, const VolumeMark& mark) {
  out.Varint(mark.boot);
  out.U64(mark.run);
  out.Varint(mark.sequence);
}

VolumeMark ReadVolumeMark(ByteReader& in) { return {in.Varint(), in.U64(), in.Varint()}; }

}  // namespace

Bytes EncodeVolumeMark(const VolumeMark& mark) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U8(kVolumeMarkFormat);
  WriteVolumeMark(out, mark);
  return encoded;
}

VolumeMark DecodeVolumeMark(std::string_view encoded) {
  ByteReader in(encoded);
  if (in.U8() != kVolumeMarkFormat) return {};
  const VolumeMark mark = ReadVolumeMark(in);
  return in.at_end() ? mark : VolumeMark();
}

void VolumeHistory::BeginRun(uint64_t boot, uint64_t run, uint64_t found) {
  if (!runs_.empty()) runs_.back().sequence = found;
  if (runs_.size() >= kRunsRemembered) runs_.erase(runs_.begin());
  runs_.push_back({boot, run, UINT64_MAX});
}

VolumeMark VolumeHistory::MarkAt(uint64_t sequence) const { return {runs_.back().boot, runs_.back().run, sequence}; }

bool VolumeHistory::Lacks(const VolumeMark& mark) const {
  if (mark.boot < runs_.front().boot) return false;
  const auto known = std::ranges::find(runs_, mark.boot, &VolumeMark::boot);
  if (known == runs_.end() || known->run != mark.run) return true;
  return known->sequence < mark.sequence;
}

Bytes VolumeHistory::Encode() const {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U8(kVolumeMarkFormat);
  out.Varint(runs_.size());
  for (const VolumeMark& run : runs_) WriteVolumeMark(out, run);
  return encoded;
}

std::optional<VolumeHistory> VolumeHistory::Decode(std::string_view encoded) {
  ByteReader in(encoded);
  if (in.U8() != kVolumeMarkFormat) return std::nullopt;
  VolumeHistory history;
  for (size_t left = in.Count(kVolumeMarkBytesMin); left > 0; --left) history.runs_.push_back(ReadVolumeMark(in));
  if (!in.at_end()) return std::nullopt;
  return history;
}

}  // namespace dynamo

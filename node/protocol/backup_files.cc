#include "node/protocol/backup_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "common/base/check.h"
#include "node/protocol/compression.h"

namespace dynamo {
namespace {

// A block: kMagic, the version, the length of the compressed message, the message, and the checksum of all that. Later
// versions keep this frame, so that damage is not taken for a newer version.
constexpr std::string_view kMagic = "DYNB";
constexpr uint8_t kVersion = 1;
constexpr size_t kChecksumBytes = 8;
constexpr size_t kFrameBytes = kMagic.size() + 1 + 4 + kChecksumBytes;
constexpr size_t kBackupMessageBytesMax = std::numeric_limits<int32_t>::max();  // Of Protocol Buffers.

bool ListsFit(const peer::BackupIndex& index) {
  const int objects = index.positions_size();
  if (index.digests_size() != objects || index.block_of_size() != objects || index.record_of_size() != objects ||
      index.bytes_of_size() != objects) {
    return false;
  }
  const auto blocks = static_cast<uint32_t>(index.blocks_size());
  const auto packs = static_cast<uint32_t>(index.packs_size());
  return std::all_of(index.block_of().begin(), index.block_of().end(),
                     [&](uint32_t block) { return block < blocks; }) &&
         std::all_of(index.blocks().begin(), index.blocks().end(),
                     [&](const peer::BackupBlock& block) { return block.pack() < packs; });
}

// By pack.
std::vector<bool> ReusablePacks(const peer::BackupIndex& index, size_t pack_bytes) {
  const auto is_small = [&](const peer::BackupPack& pack) { return pack.bytes() < pack_bytes / 2; };
  const bool merge =
      std::count_if(index.packs().begin(), index.packs().end(), is_small) > BackupPartWriter::kSmallPacksMax;
  std::vector<bool> reusable;
  for (const peer::BackupPack& pack : index.packs()) {
    reusable.push_back(pack.bytes_used() >= pack.bytes() / 2 && !(merge && is_small(pack)));
  }
  return reusable;
}

// "a" of "packs/a/3-1".
std::string BackupOf(const std::string& file) {
  const size_t begin = file.find('/') + 1;
  return file.substr(begin, file.find('/', begin) - begin);
}

// It frees `plain` early, because that may be a large value.
Bytes BlockOf(Bytes plain) {
  const Bytes packed = Compressed(std::exchange(plain, {}));

  Bytes stored;
  stored.reserve(kFrameBytes + packed.size());
  ByteWriter out(&stored);
  out.Raw(kMagic);
  out.U8(kVersion);
  out.U32(static_cast<uint32_t>(packed.size()));
  out.Raw(packed);
  out.U64(Checksum64(stored));
  return stored;
}

Bytes Serialized(const google::protobuf::MessageLite& message) {
  Bytes plain;
  DYNAMO_CHECK(message.SerializeToString(&plain));
  return plain;
}

}  // namespace

Bytes EncodeBackupBlock(const google::protobuf::MessageLite& message) { return BlockOf(Serialized(message)); }

Status DecodeBackupBlock(std::string_view stored, google::protobuf::MessageLite* message) {
  ByteReader in(stored);
  if (in.Raw(kMagic.size()) != kMagic && !kMagic.starts_with(stored)) {
    return Fail(Errc::kCorrupt, "not a file of a backup");
  }
  const uint8_t version = in.U8();
  const size_t size = in.U32();
  if (stored.size() < kFrameBytes + size) {
    return Fail(Errc::kCorrupt, fmt::format("cut off: it has {} bytes of {}", stored.size(), kFrameBytes + size));
  }
  const std::string_view packed = in.Raw(size);
  const uint64_t checksum = in.U64();
  if (!in.at_end() || checksum != Checksum64(stored.substr(0, stored.size() - kChecksumBytes))) {
    return Fail(Errc::kCorrupt, "damaged: its checksum is wrong");
  }
  if (version > kVersion) {
    return Fail(Errc::kUnsupported,
                fmt::format("written by a newer release: its format is version {}, and this release "
                            "reads up to {}; use that release or a later one",
                            version, kVersion));
  }
  const Result<Bytes> plain = Decompressed(packed, kBackupMessageBytesMax);
  if (!plain) return Fail(plain.error());
  if (!message->ParseFromString(*plain))
    return Fail(Errc::kCorrupt, "damaged: it has other content than its name says");
  return {};
}

Result<std::vector<std::string_view>> SplitIntoBlocks(std::string_view stored) {
  std::vector<std::string_view> blocks;
  while (!stored.empty()) {
    ByteReader in(stored);
    in.Raw(kMagic.size() + 1);
    const size_t size = kFrameBytes + in.U32();
    if (size > stored.size()) return Fail(Errc::kCorrupt, "cut off");
    blocks.push_back(stored.substr(0, size));
    stored.remove_prefix(size);
  }
  return blocks;
}

BackupPartWriter::BackupPartWriter(std::string name, peer::BackupIndex earlier, BackupSizes sizes)
    : name_(std::move(name)), sizes_(sizes) {
  if (!ListsFit(earlier)) return;
  earlier_ = std::move(earlier);
  reusable_ = ReusablePacks(earlier_, sizes_.pack_bytes);
}

uint32_t BackupPartWriter::AddBlock(const peer::BackupBlock& block) {
  *index_.add_blocks() = block;
  used_.push_back(0);
  return static_cast<uint32_t>(index_.blocks_size() - 1);
}

void BackupPartWriter::AddEntry(const Hash128& position, const Hash128& digest, uint32_t block, uint32_t record,
                                uint32_t bytes) {
  index_.add_positions(position.high);
  index_.add_digests(digest.high);
  index_.add_block_of(block);
  index_.add_record_of(record);
  index_.add_bytes_of(bytes);
  used_[block] += bytes;
  bytes_ += bytes;
}

uint32_t BackupPartWriter::BlockOfEarlier(uint32_t block) {
  const auto known = reused_blocks_.find(block);
  if (known != reused_blocks_.end()) return known->second;
  peer::BackupBlock copy = earlier_.blocks(static_cast<int>(block));
  const auto [pack, is_new] = reused_packs_.try_emplace(copy.pack(), index_.packs_size());
  if (is_new) *index_.add_packs() = earlier_.packs(static_cast<int>(copy.pack()));
  copy.set_pack(pack->second);
  return reused_blocks_[block] = AddBlock(copy);
}

bool BackupPartWriter::Reuse(const Hash128& position, const Hash128& digest) {
  const int objects = earlier_.positions_size();
  while (next_ < objects && earlier_.positions(next_) < position.high) ++next_;
  // Several objects may have the same high half.
  for (int entry = next_; entry < objects && earlier_.positions(entry) == position.high; ++entry) {
    if (earlier_.digests(entry) != digest.high) continue;
    const uint32_t block = earlier_.block_of(entry);
    if (!reusable_[earlier_.blocks(static_cast<int>(block)).pack()]) return false;
    AddEntry(position, digest, BlockOfEarlier(block), earlier_.record_of(entry), earlier_.bytes_of(entry));
    return true;
  }
  return false;
}

void BackupPartWriter::Add(const Hash128& position, const Hash128& digest, peer::BackupRecord record) {
  const size_t bytes = record.ByteSizeLong();
  if (records_bytes_ + bytes > sizes_.block_bytes) EndBlock();
  if (records_.records_size() == 0) block_ = AddBlock({});
  AddEntry(position, digest, block_, static_cast<uint32_t>(records_.records_size()), static_cast<uint32_t>(bytes));
  *records_.add_records() = std::move(record);
  records_bytes_ += bytes;
  // A large object is written before the next one is read.
  if (records_bytes_ >= sizes_.block_bytes) EndBlock();
  if (pack_.size() >= sizes_.pack_bytes) EndPack();
}

void BackupPartWriter::EndBlock() {
  if (records_.records_size() == 0) return;
  Bytes plain = Serialized(std::exchange(records_, {}));
  const Bytes stored = BlockOf(std::move(plain));
  if (pack_.size() + stored.size() > sizes_.pack_bytes) EndPack();
  if (pack_.empty()) {
    own_pack_ = index_.packs_size();
    index_.add_packs()->set_name(fmt::format("packs/{}-{}", name_, ++packs_written_));
  }
  peer::BackupBlock* block = index_.mutable_blocks(static_cast<int>(block_));
  block->set_pack(static_cast<uint32_t>(own_pack_));
  block->set_offset(pack_.size());
  block->set_bytes(static_cast<uint32_t>(stored.size()));
  block->set_records_bytes(records_bytes_);
  pack_ += stored;
  records_bytes_ = 0;
}

void BackupPartWriter::EndPack() {
  if (pack_.empty()) return;
  peer::BackupPack* pack = index_.mutable_packs(own_pack_);
  pack->set_bytes(pack_.size());
  bytes_written_ += pack_.size();
  complete_.push_back({pack->name(), std::exchange(pack_, {})});
}

std::vector<BackupPartWriter::File> BackupPartWriter::TakePacks() { return std::exchange(complete_, {}); }

void BackupPartWriter::CountBytesUsed() {
  for (peer::BackupPack& pack : *index_.mutable_packs()) pack.set_bytes_used(0);
  for (int i = 0; i < index_.blocks_size(); ++i) {
    const peer::BackupBlock& block = index_.blocks(i);
    peer::BackupPack* pack = index_.mutable_packs(static_cast<int>(block.pack()));
    pack->set_bytes_used(pack->bytes_used() + block.bytes() * used_[i] / std::max<uint64_t>(block.records_bytes(), 1));
  }
}

Result<std::vector<BackupPartWriter::File>> BackupPartWriter::Finish(peer::BackedUpPart* part) {
  EndBlock();
  EndPack();
  CountBytesUsed();
  part->set_objects(static_cast<uint64_t>(index_.positions_size()));
  part->set_bytes(bytes_);
  *part->mutable_packs() = index_.packs();
  if (index_.positions_size() == 0) return std::vector<File>();
  if (index_.ByteSizeLong() > kBackupMessageBytesMax) {
    return Fail(Errc::kTooLarge,
                fmt::format("cannot back up {} objects of one partition: its index would be too large; "
                            "use a cluster with more partitions",
                            index_.positions_size()));
  }
  std::vector<File> files = TakePacks();
  files.push_back({"indexes/" + name_, EncodeBackupBlock(index_)});
  bytes_written_ += files.back().content.size();
  part->set_index(files.back().name);
  part->set_bytes_written(bytes_written_);
  return files;
}

Result<std::vector<std::vector<uint32_t>>> EntriesByBlock(const peer::BackupIndex& index) {
  if (!ListsFit(index)) return Fail(Errc::kCorrupt, "damaged: the lists of the index do not fit together");
  std::vector<std::vector<uint32_t>> entries(static_cast<size_t>(index.blocks_size()));
  for (int i = 0; i < index.block_of_size(); ++i) entries[index.block_of(i)].push_back(static_cast<uint32_t>(i));
  return entries;
}

Result<std::vector<peer::BackupRecord>> RecordsOf(std::string_view stored, const peer::BackupIndex& index,
                                                  const std::vector<uint32_t>& entries) {
  peer::BackupRecords block;
  if (Status decoded = DecodeBackupBlock(stored, &block); !decoded) return Fail(std::move(decoded.error()));
  std::vector<peer::BackupRecord> records;
  records.reserve(entries.size());
  for (const uint32_t entry : entries) {
    const auto record = static_cast<int64_t>(index.record_of(static_cast<int>(entry)));
    if (record >= block.records_size()) return Fail(Errc::kCorrupt, "damaged: it lacks objects that its index lists");
    records.push_back(std::move(*block.mutable_records(static_cast<int>(record))));
  }
  return records;
}

BlockRange RangeFrom(const peer::BackupIndex& index, const std::vector<std::vector<uint32_t>>& entries, int first) {
  const peer::BackupBlock& begin = index.blocks(first);
  BlockRange range{first, first, 0};
  for (; range.end < index.blocks_size(); ++range.end) {
    const peer::BackupBlock& block = index.blocks(range.end);
    const bool follows = block.pack() == begin.pack() && block.offset() == begin.offset() + range.bytes;
    const bool fits = range.bytes + block.bytes() <= BlockRange::kBytesMax &&
                      range.records_bytes + block.records_bytes() <= BlockRange::kBytesMax;
    const bool wanted = !entries[static_cast<size_t>(range.end)].empty();
    if (range.end > first && !(follows && fits && wanted)) break;
    range.bytes += block.bytes();
    range.records_bytes += block.records_bytes();
  }
  return range;
}

Result<std::vector<peer::BackupRecord>> RecordsInRange(std::string_view stored, const peer::BackupIndex& index,
                                                       const BlockRange& range, int block,
                                                       const std::vector<uint32_t>& entries) {
  const uint64_t at = index.blocks(block).offset() - index.blocks(range.first).offset();
  if (at >= stored.size()) return Fail(Errc::kCorrupt, "cut off");
  return RecordsOf(stored.substr(at, index.blocks(block).bytes()), index, entries);
}

std::vector<std::string> FilesOfThisFolder(std::vector<std::string> listed) {
  const auto holds_folder = [&listed](const std::string& name) {
    return std::ranges::find(listed, name + "/folder") != listed.end();
  };
  const bool in_packs = holds_folder("packs"), in_indexes = holds_folder("indexes");
  std::erase_if(listed, [&](const std::string& name) {
    const bool is_pack = name.starts_with("packs/"), is_index = name.starts_with("indexes/");
    if (!is_pack && !is_index) return std::ranges::count(name, '/') != 1;
    if (std::ranges::count(name, '/') != 2 || name.ends_with("/folder")) return true;
    const std::string id = BackupOf(name);
    return (is_pack ? in_packs : in_indexes) && (id == "manifests" || id == "running");
  });
  return listed;
}

void FilesInUse::Add(const peer::BackupManifest& manifest) {
  backups.insert(manifest.id());
  for (const peer::BackedUpPart& part : manifest.parts()) {
    files.insert(part.index());
    for (const peer::BackupPack& pack : part.packs()) files.insert(pack.name());
  }
  for (const peer::ChangesFile& file : manifest.cut().files()) files.insert(file.name());
}

std::vector<std::string> FilesToDelete(const std::vector<std::string>& files,
                                       const std::map<std::string, peer::BackupRunning>& running,
                                       const FilesInUse& used) {
  for (const auto& [id, backup] : running) {
    if (!backup.parent().empty() && !used.backups.contains(backup.parent())) return {};
  }
  std::vector<std::string> unused;
  std::copy_if(files.begin(), files.end(), std::back_inserter(unused), [&](const std::string& file) {
    return !used.files.contains(file) && !running.contains(BackupOf(file));
  });
  return unused;
}

}  // namespace dynamo

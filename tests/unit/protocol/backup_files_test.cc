#include "node/protocol/backup_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <optional>

#include "common/base/check.h"
#include "common/base/rng.h"
#include "node/core/version/object.h"
#include "node/core/version/object_key.h"
#include "tests/lib/paths.h"

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;

using BackupContents = std::map<std::string, Bytes>;  // Objects by key, or files by name.

constexpr BackupSizes kSmallBackup{.pack_bytes = 2000, .block_bytes = 400};

Hash128 PositionIn(const std::string& key) { return {HashOf(key).high, 0}; }

// In ring order.
std::vector<std::pair<std::string, Bytes>> InRingOrder(const BackupContents& objects) {
  std::vector<std::pair<std::string, Bytes>> ordered(objects.begin(), objects.end());
  std::sort(ordered.begin(), ordered.end(),
            [](const auto& a, const auto& b) { return PositionIn(a.first) < PositionIn(b.first); });
  return ordered;
}

peer::BackupRecord BackupRecordOf(const std::string& key, const Bytes& object) {
  peer::BackupRecord record;
  record.set_type("default");
  record.set_bucket("bucket");
  record.set_key(key);
  record.set_object(object);
  return record;
}

// Does not compress.
Bytes RandomValue(Rng& rng, size_t bytes) {
  Bytes value(bytes, '\0');
  for (char& byte : value) byte = static_cast<char>(rng.Below(256));
  return value;
}

void KeepFiles(std::vector<BackupPartWriter::File> from, BackupContents* files) {
  for (BackupPartWriter::File& file : from) {
    EXPECT_FALSE(files->contains(file.name)) << file.name;
    (*files)[file.name] = std::move(file.content);
  }
}

// Passes objects to the writer until `end`.
using ObjectIterator = std::vector<std::pair<std::string, Bytes>>::const_iterator;
void WriteObjects(BackupPartWriter* writer, ObjectIterator begin, ObjectIterator end, BackupContents* files) {
  for (; begin != end; ++begin) {
    const auto& [key, object] = *begin;
    if (!writer->Reuse(PositionIn(key), HashOf(object))) {
      writer->Add(PositionIn(key), HashOf(object), BackupRecordOf(key, object));
    }
    KeepFiles(writer->TakePacks(), files);
  }
}

peer::BackedUpPart WritePart(const std::string& name, const peer::BackupIndex& earlier, const BackupContents& objects,
                             BackupContents* files, BackupSizes sizes = kSmallBackup) {
  BackupPartWriter writer(name, earlier, sizes);
  const auto ordered = InRingOrder(objects);
  WriteObjects(&writer, ordered.begin(), ordered.end(), files);
  peer::BackedUpPart part;
  KeepFiles(writer.Finish(&part).value(), files);
  return part;
}

template <class Message>
Message Decoded(const Bytes& stored) {
  Message message;
  const Status decoded = DecodeBackupBlock(stored, &message);
  EXPECT_TRUE(decoded.has_value()) << decoded.error().message;
  return message;
}

peer::BackupIndex IndexOf(const peer::BackedUpPart& part, const BackupContents& files) {
  return part.index().empty() ? peer::BackupIndex() : Decoded<peer::BackupIndex>(files.at(part.index()));
}

// nullopt: a file is missing, or does not fit.
std::optional<BackupContents> ObjectsIn(const peer::BackedUpPart& part, const BackupContents& files) {
  BackupContents objects;
  if (part.index().empty()) return objects;
  if (!files.contains(part.index())) return std::nullopt;
  const peer::BackupIndex index = IndexOf(part, files);
  const auto entries = EntriesByBlock(index);
  if (!entries) return std::nullopt;
  for (int i = 0; i < index.blocks_size(); ++i) {
    const peer::BackupBlock& block = index.blocks(i);
    const auto pack = files.find(index.packs(static_cast<int>(block.pack())).name());
    if (pack == files.end()) return std::nullopt;
    const auto records = RecordsOf(std::string_view(pack->second).substr(block.offset(), block.bytes()), index,
                                   (*entries)[static_cast<size_t>(i)]);
    if (!records) return std::nullopt;
    for (const peer::BackupRecord& record : *records) objects[record.key()] = record.object();
  }
  return objects;
}

// ---- Blocks

peer::BackupManifest ManifestOfTest() {
  peer::BackupManifest manifest;
  manifest.set_id("20260102T030405");
  manifest.set_partitions(64);
  manifest.add_gaps(std::string(200, 'x'));
  return manifest;
}

// The checksum of a changed block is made correct.
Bytes WithBackupChecksum(Bytes block) {
  block.resize(block.size() - 8);
  ByteWriter(&block).U64(Checksum64(block));
  return block;
}

TEST(BackupBlock, RoundTrips) {
  const peer::BackupManifest manifest = ManifestOfTest();
  const Bytes stored = EncodeBackupBlock(manifest);
  EXPECT_LT(stored.size(), manifest.ByteSizeLong());
  EXPECT_EQ(Decoded<peer::BackupManifest>(stored).SerializeAsString(), manifest.SerializeAsString());
  EXPECT_EQ(Decoded<peer::BackupManifest>(EncodeBackupBlock(peer::BackupManifest())).ByteSizeLong(), 0u);
}

TEST(BackupBlock, EveryFlippedBitIsFound) {
  const Bytes stored = EncodeBackupBlock(ManifestOfTest());
  for (size_t bit = 0; bit < stored.size() * 8; ++bit) {
    Bytes damaged = stored;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
    peer::BackupManifest manifest;
    const Status decoded = DecodeBackupBlock(damaged, &manifest);
    ASSERT_FALSE(decoded.has_value()) << bit;
    EXPECT_EQ(decoded.error().code, Errc::kCorrupt) << bit;
  }
}

TEST(BackupBlock, NamesTheKindOfDamage) {
  const Bytes stored = EncodeBackupBlock(ManifestOfTest());
  peer::BackupManifest manifest;
  for (size_t size = 0; size < stored.size(); ++size) {
    const Status decoded = DecodeBackupBlock(stored.substr(0, size), &manifest);
    EXPECT_EQ(decoded.error().code, Errc::kCorrupt);
    EXPECT_THAT(decoded.error().message, StartsWith("cut off")) << size;
  }
  const auto reason = [&](const Bytes& block) { return DecodeBackupBlock(block, &manifest).error().message; };
  EXPECT_THAT(reason(stored + "x"), HasSubstr("checksum"));
  EXPECT_THAT(reason("<html>Not found</html>"), HasSubstr("not a file of a backup"));
  peer::BackupRecord other;
  other.set_type("\xff");
  EXPECT_THAT(reason(EncodeBackupBlock(other)), HasSubstr("other content"));
}

TEST(BackupBlock, OfANewerReleaseIsUnsupported) {
  Bytes newer = EncodeBackupBlock(ManifestOfTest());
  newer[4] = 2;
  peer::BackupManifest manifest;
  const Status decoded = DecodeBackupBlock(WithBackupChecksum(newer), &manifest);
  EXPECT_EQ(decoded.error().code, Errc::kUnsupported);
  EXPECT_THAT(decoded.error().message, HasSubstr("newer release"));
}

TEST(BackupBlock, AllocatesNoSizeThatABlockOnlyClaims) {
  Bytes block = "DYNB\x01";
  ByteWriter out(&block);
  const uint64_t claimed = uint64_t{1} << 40;
  out.U32(17);
  out.Raw("\x28\xb5\x2f\xfd\xe0");  // A zstd frame, with a content size of 8 bytes.
  for (int i = 0; i < 8; ++i) out.U8(static_cast<uint8_t>(claimed >> 8 * i));
  out.Raw(std::string_view("\x03\0\0x", 4));
  out.U64(0);
  peer::BackupManifest manifest;
  EXPECT_THAT(DecodeBackupBlock(WithBackupChecksum(block), &manifest).error().message, HasSubstr("size"));
}

// ---- Parts

TEST(BackupPartWriter, HasNoFilesWithoutObjects) {
  BackupContents files;
  const peer::BackedUpPart part = WritePart("a/0-3-1", {}, {}, &files);
  EXPECT_THAT(files, IsEmpty());
  EXPECT_EQ(part.index(), "");
}

TEST(BackupPartWriter, ObjectsThatDidNotChangeAreNotWrittenAgain) {
  Rng rng(1);
  BackupContents files, objects;
  for (int i = 0; i < 100; ++i) objects[std::to_string(i)] = RandomValue(rng, 100);
  const peer::BackedUpPart first = WritePart("a/0-3-1", {}, objects, &files);
  EXPECT_GT(first.packs_size(), 5);
  EXPECT_EQ(first.objects(), 100u);
  EXPECT_GT(first.bytes(), 10'000u);
  for (const peer::BackupPack& pack : first.packs()) {
    EXPECT_EQ(pack.bytes(), files.at(pack.name()).size());
    EXPECT_LE(pack.bytes(), kSmallBackup.pack_bytes);
    EXPECT_EQ(pack.bytes_used(), pack.bytes());
  }

  objects["7"] = "new";
  objects.erase("8");
  const peer::BackedUpPart second = WritePart("b/0-3-1", IndexOf(first, files), objects, &files);
  EXPECT_EQ(second.packs_size(), first.packs_size() + 1);
  EXPECT_LT(second.bytes_written(), first.bytes_written() / 3);  // It has an index of its own.
  EXPECT_EQ(ObjectsIn(second, files), objects);
  uint64_t bytes = 0;
  for (const auto& [key, object] : objects) bytes += BackupRecordOf(key, object).ByteSizeLong();
  EXPECT_EQ(second.bytes(), bytes);
}

TEST(BackupPartWriter, PacksThatAreMostlyUnusedAreWrittenAnew) {
  Rng rng(2);
  BackupContents files, objects;
  for (int i = 0; i < 11; ++i) objects[std::to_string(i)] = RandomValue(rng, 100);
  peer::BackedUpPart part = WritePart("0/0-3-1", {}, objects, &files);
  ASSERT_EQ(part.packs_size(), 1);
  // Each backup needs less of the first pack, until one finds that less than half of it is in use.
  std::vector<bool> uses_first;
  for (int i = 0; i < 8; ++i) {
    objects[std::to_string(i)] = "new";
    part = WritePart(std::to_string(i + 1) + "/0-3-1", IndexOf(part, files), objects, &files);
    uses_first.push_back(std::any_of(part.packs().begin(), part.packs().end(),
                                     [](const peer::BackupPack& pack) { return pack.name() == "packs/0/0-3-1-1"; }));
    EXPECT_EQ(ObjectsIn(part, files), objects);
  }
  EXPECT_THAT(uses_first, ElementsAre(true, true, true, true, true, true, false, false));
}

TEST(BackupPartWriter, SmallPacksOfManyBackupsAreJoined) {
  Rng rng(3);
  BackupContents files, objects;
  peer::BackedUpPart part;
  int most = 0;
  for (int i = 0; i < 3 * BackupPartWriter::kSmallPacksMax; ++i) {
    objects[std::to_string(i)] = RandomValue(rng, 50);
    part = WritePart(std::to_string(i) + "/0-3-1", IndexOf(part, files), objects, &files, BackupSizes());
    most = std::max(most, part.packs_size());
  }
  EXPECT_EQ(most, BackupPartWriter::kSmallPacksMax + 1);
  EXPECT_EQ(ObjectsIn(part, files), objects);
}

TEST(BackupPartWriter, LargeObjectHasABlockAndAPackOfItsOwn) {
  Rng rng(4);
  BackupContents files, objects;
  for (int i = 0; i < 9; ++i) objects[std::to_string(i)] = RandomValue(rng, 30);
  const std::string large = InRingOrder(objects)[4].first;
  objects[large] = RandomValue(rng, 10'000);
  const peer::BackedUpPart part = WritePart("a/0-3-1", {}, objects, &files);
  const auto entries = EntriesByBlock(IndexOf(part, files));
  EXPECT_THAT(*entries, ElementsAre(SizeIs(4), ElementsAre(4u), SizeIs(4)));
  EXPECT_EQ(part.packs_size(), 3);
  EXPECT_EQ(ObjectsIn(part, files), objects);
}

TEST(BackupPartWriter, TellsObjectsApartWhosePositionsHaveTheSameHalf) {
  BackupContents files;
  peer::BackupIndex index;
  for (const char* backup : {"a", "b"}) {
    BackupPartWriter writer(std::string(backup) + "/0-3-1", index, kSmallBackup);
    for (const char* key : {"x", "y"}) {
      if (writer.Reuse({5, 0}, HashOf(key))) continue;
      EXPECT_STREQ(backup, "a");
      writer.Add({5, 0}, HashOf(key), BackupRecordOf(key, key));
    }
    peer::BackedUpPart part;
    KeepFiles(writer.Finish(&part).value(), &files);
    EXPECT_EQ(ObjectsIn(part, files), (BackupContents{{"x", "x"}, {"y", "y"}}));
    index = IndexOf(part, files);
  }
}

TEST(BackupPartWriter, UsesNoIndexWhoseListsDoNotFit) {
  BackupContents files;
  const BackupContents objects{{"a", "1"}, {"b", "2"}};
  const peer::BackupIndex good = IndexOf(WritePart("a/0-3-1", {}, objects, &files), files);
  std::vector<peer::BackupIndex> broken(5, good);
  broken[0].add_positions(1);
  broken[1].mutable_digests()->RemoveLast();
  broken[2].set_block_of(1, 1);
  broken[3].mutable_blocks(0)->set_pack(1);
  broken[4].clear_bytes_of();
  for (size_t i = 0; i < broken.size(); ++i) {
    EXPECT_EQ(EntriesByBlock(broken[i]).error().code, Errc::kCorrupt) << i;
    const peer::BackedUpPart part = WritePart(std::to_string(i) + "/0-3-1", broken[i], objects, &files);
    EXPECT_EQ(ObjectsIn(part, files), objects);
  }
  peer::BackupIndex wrong_record = good;
  wrong_record.set_record_of(0, 2);
  EXPECT_EQ(RecordsOf(files.at(good.packs(0).name()), wrong_record, {0}).error().code, Errc::kCorrupt);
}

// ---- Deletion

// Backups of a changing set of objects, each based on an earlier one or on none. Backups are deleted meanwhile.
class BackupHistory {
 public:
  explicit BackupHistory(uint64_t seed) : rng_(seed) {}

  void Step() {
    ChangeObjects();
    if (!running_ && rng_.Chance(0.6)) Begin();
    if (!manifests_.empty() && rng_.Chance(0.3)) manifests_.erase(std::next(manifests_.begin(), Any(manifests_)));
    if (rng_.Chance(0.7)) DeleteUnused();
    if (running_ && rng_.Chance(0.6)) End();
  }
  void EndAll() {
    if (running_) End();
    DeleteUnused();
  }

  // Whether each backup has the objects of its moment.
  bool IsWhole() const {
    return std::all_of(manifests_.begin(), manifests_.end(), [this](const auto& entry) {
      return ObjectsIn(entry.second.parts(0), files_) == objects_of_.at(entry.first);
    });
  }
  BackupContents& files() { return files_; }
  size_t backups() const { return manifests_.size(); }

 private:
  struct Running {
    std::string id;
    peer::BackupRunning said;
    std::unique_ptr<BackupPartWriter> writer;
    BackupContents objects;
    std::vector<std::pair<std::string, Bytes>> ordered;
  };

  template <class Container>
  std::ptrdiff_t Any(const Container& container) {
    return static_cast<std::ptrdiff_t>(rng_.Below(container.size()));
  }

  void ChangeObjects() {
    for (uint64_t changes = rng_.Below(30); changes > 0; --changes) {
      const std::string key = std::to_string(rng_.Below(60));
      objects_[key] = RandomValue(rng_, 1 + rng_.Below(300));
      if (rng_.Chance(0.3)) objects_.erase(key);
    }
  }

  // Writes the first half.
  void Begin() {
    running_.emplace();
    running_->id = std::to_string(next_++);
    peer::BackupIndex earlier;
    if (!manifests_.empty() && rng_.Chance(0.8)) {
      const auto parent = std::next(manifests_.begin(), Any(manifests_));
      running_->said.set_parent(parent->first);
      earlier = IndexOf(parent->second.parts(0), files_);
    }
    running_->writer = std::make_unique<BackupPartWriter>(running_->id + "/0-3-1", earlier, kSmallBackup);
    running_->objects = objects_;
    running_->ordered = InRingOrder(objects_);
    WriteObjects(running_->writer.get(), running_->ordered.begin(), Middle(), &files_);
  }

  void End() {
    WriteObjects(running_->writer.get(), Middle(), running_->ordered.end(), &files_);
    peer::BackupManifest manifest;
    manifest.set_id(running_->id);
    KeepFiles(running_->writer->Finish(manifest.add_parts()).value(), &files_);
    manifests_[running_->id] = manifest;
    objects_of_[running_->id] = running_->objects;
    running_.reset();
  }

  ObjectIterator Middle() const {
    return running_->ordered.begin() + static_cast<std::ptrdiff_t>(running_->ordered.size() / 2);
  }

  void DeleteUnused() {
    std::vector<std::string> names;
    for (const auto& [name, content] : files_) names.push_back(name);
    FilesInUse used;
    for (const auto& [id, manifest] : manifests_) used.Add(manifest);
    std::map<std::string, peer::BackupRunning> running;
    if (running_) running[running_->id] = running_->said;
    for (const std::string& name : FilesToDelete(names, running, used)) files_.erase(name);
  }

  Rng rng_;
  int next_ = 0;
  BackupContents objects_, files_;
  std::map<std::string, peer::BackupManifest> manifests_;
  std::map<std::string, BackupContents> objects_of_;
  std::optional<Running> running_;
};

TEST(BackupHistories, EachBackupHasTheObjectsOfItsMoment) {
  size_t backups = 0;
  for (uint64_t seed = 0; seed < 60; ++seed) {
    BackupHistory history(seed);
    for (int step = 0; step < 20; ++step) {
      history.Step();
      ASSERT_TRUE(history.IsWhole()) << "seed " << seed << ", step " << step;
    }
    history.EndAll();
    ASSERT_TRUE(history.IsWhole()) << "seed " << seed;
    backups += history.backups();
  }
  EXPECT_GT(backups, 100u);
}

TEST(BackupHistories, NoFileIsKeptThatNoBackupNeeds) {
  BackupHistory history(1);
  for (int step = 0; step < 20; ++step) history.Step();
  history.EndAll();
  ASSERT_GT(history.backups(), 1u);
  const BackupContents files = history.files();
  for (const auto& [name, content] : files) {
    history.files().erase(name);
    EXPECT_FALSE(history.IsWhole()) << name;
    history.files() = files;
  }
}

TEST(BackupFilesToDelete, NothingWhileTheParentOfARunningBackupIsDeleted) {
  const std::vector<std::string> files{"indexes/b/0-3-1", "packs/a/0-3-1-1", "packs/b/0-3-1-1", "packs/c/0-3-1-1"};
  std::map<std::string, peer::BackupRunning> running;
  running["c"].set_parent("b");
  // The index of b, and with it c, may need the pack of a.
  EXPECT_THAT(FilesToDelete(files, running, {}), IsEmpty());
  running["c"].clear_parent();
  EXPECT_THAT(FilesToDelete(files, running, {}), ElementsAre(files[0], files[1], files[2]));
}

// ---- The format stays readable

constexpr uint64_t kExampleSeed = 7;

std::map<ObjectKey, Object> ExampleObjects() {
  std::map<ObjectKey, Object> objects;
  const auto sibling = [](uint64_t actor, const char* value) {
    Sibling made;
    made.dot = {ActorId{actor}, 1};
    made.last_modified_us = 1'767'225'600'000'000;
    made.content.value = value;
    made.content.content_type = "text/plain";
    return made;
  };
  Object& cart = objects[{"siblings", "carts", "ann"}];
  cart.siblings = {sibling(1, "milk"), sibling(2, "bread")};
  for (const Sibling& each : cart.siblings) cart.vclock.Add(each.dot);
  Object& name = objects[{"siblings", "carts", "bob"}];
  name.siblings = {sibling(3, "tea")};
  name.vclock.Add(name.siblings[0].dot);
  return objects;
}

// To keep the files of a new version of the format, write them into a directory like backup_v1.
BackupContents ExampleBackup() {
  BackupContents files;
  peer::BackupFolder folder;
  folder.set_cluster("0123456789abcdef");
  files["folder"] = EncodeBackupBlock(folder);

  BackupPartWriter writer("20260102T030405/0-3-1", {});
  std::map<Bytes, peer::BackupRecord> records;
  for (const auto& [key, object] : ExampleObjects()) {
    peer::BackupRecord& record = records[StorageKeyOf(key, kExampleSeed)];
    record = BackupRecordOf(key.key, EncodeObject(object));
    record.set_type(key.type);
    record.set_bucket(key.bucket);
  }
  for (const auto& [key, record] : records) {
    writer.Add(PositionOfStorageKey(key), HashOf(record.object()), record);
  }
  peer::BackupManifest manifest;
  manifest.set_id("20260102T030405");
  manifest.set_cluster(folder.cluster());
  manifest.set_partitions(1);
  manifest.set_ring_seed(kExampleSeed);
  manifest.add_types()->set_name("siblings");
  KeepFiles(writer.Finish(manifest.add_parts()).value(), &files);
  files["manifests/20260102T030405"] = EncodeBackupBlock(manifest);
  return files;
}

void ExpectExample(const BackupContents& files) {
  ASSERT_THAT(files, SizeIs(4));
  EXPECT_EQ(Decoded<peer::BackupFolder>(files.at("folder")).cluster(), "0123456789abcdef");
  const auto manifest = Decoded<peer::BackupManifest>(files.at("manifests/20260102T030405"));
  EXPECT_EQ(manifest.id(), "20260102T030405");
  EXPECT_EQ(manifest.ring_seed(), kExampleSeed);
  EXPECT_EQ(manifest.types(0).name(), "siblings");
  ASSERT_EQ(manifest.parts_size(), 1);
  EXPECT_EQ(manifest.parts(0).objects(), 2u);
  BackupContents expected;
  for (const auto& [key, object] : ExampleObjects()) expected[key.key] = EncodeObject(object);
  EXPECT_EQ(ObjectsIn(manifest.parts(0), files), expected);
}

TEST(BackupFormat, IsWhatThisReleaseWrites) { ExpectExample(ExampleBackup()); }

TEST(BackupFormat, Version1CanBeRead) {
  const std::filesystem::path directory = InSourceTree("tests/unit/protocol/backup_v1");
  BackupContents files;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
    if (!entry.is_regular_file()) continue;
    std::ifstream in(entry.path(), std::ios::binary);
    files[entry.path().lexically_relative(directory).string()] = {std::istreambuf_iterator<char>(in), {}};
  }
  ExpectExample(files);
}

TEST(BackupFiles, OfAFolderInsideAnotherOneAreNotThoseOfTheOuterFolder) {
  using Names = std::vector<std::string>;
  const Names files = {"running/a", "manifests/a", "packs/a/3-3-f-1", "indexes/a/3-3-f"};
  for (const std::string inner : {"packs/", "indexes/", "packs/deeper/", "running/", "manifests/"}) {
    Names listed = files, expected = files;
    for (const std::string& file : files) listed.push_back(inner + file);
    listed.push_back(inner + "folder");
    if (inner == "running/" || inner == "manifests/") expected.push_back(inner + "folder");
    EXPECT_EQ(FilesOfThisFolder(listed), expected) << inner;
  }
}

}  // namespace
}  // namespace dynamo

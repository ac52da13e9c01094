// Files of a backup: a damaged one is refused, and an index that only looks like one does no harm.
#include "node/protocol/backup_files.h"

#include "tests/fuzz/codec.h"

namespace {

using namespace dynamo;

// Reads what the index lists, and uses it for the next backup.
void Use(const peer::BackupIndex& index) {
  const auto entries = EntriesByBlock(index);
  peer::BackupRecords records;
  records.add_records()->set_key("key");
  const Bytes block = EncodeBackupBlock(records);
  BackupPartWriter writer("b/0-3-1", index);
  for (const uint64_t position : index.positions()) {
    const Hash128 digest{index.digests().empty() ? 0 : index.digests(0), 0};
    const bool reused = writer.Reuse({position, 0}, digest);
    DYNAMO_CHECK(entries.has_value() || !reused);
    if (!reused) writer.Add({position, 0}, digest, records.records(0));
  }
  peer::BackedUpPart tree;
  const auto files = writer.Finish(&tree);
  DYNAMO_CHECK(files.has_value() && tree.objects() == static_cast<uint64_t>(index.positions_size()));
  if (!entries) return;
  for (const std::vector<uint32_t>& in_block : *entries) static_cast<void>(RecordsOf(block, index, in_block));
}

}  // namespace

// The input: a whole block, and the message of one.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input = AsBytes(data, size);
  peer::BackupManifest manifest;
  if (DecodeBackupBlock(input, &manifest)) {
    peer::BackupManifest again;
    DYNAMO_CHECK(DecodeBackupBlock(EncodeBackupBlock(manifest), &again).has_value());
    DYNAMO_CHECK(again.SerializeAsString() == manifest.SerializeAsString());
    FilesInUse used;
    used.Add(manifest);
    static_cast<void>(FilesToDelete({"packs/a/1", "packs"}, {}, used));
  }
  peer::BackupIndex index;
  if (index.ParseFromArray(data, static_cast<int>(size))) Use(index);
  return 0;
}

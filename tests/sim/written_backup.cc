#include "tests/sim/written_backup.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/check.h"
#include "node/core/ring/token_map.h"
#include "node/core/topology/ns_in_use.h"
#include "node/core/values/encoded_value.h"
#include "node/core/values/key_text.h"

namespace dynamo::sim {
namespace {

void WritePart(SimBackupFolders::Files* files, const std::string& id, peer::BackedUpPart* part,
               const std::map<Hash128, peer::BackupRecord>& records, BackupSizes sizes) {
  BackupPartWriter writer(fmt::format("{}/{}-{}-test", id, part->partition(), part->n_val()), {}, sizes);
  for (const auto& [position, record] : records) writer.Add(position, DigestOf(record.object()), record);
  const auto written = writer.Finish(part);
  for (const BackupPartWriter::File& file : written.value()) (*files)[file.name] = file.content;
}

template <class Message>
Message Decoded(const Bytes& stored) {
  Message message;
  const Status decoded = DecodeBackupBlock(stored, &message);
  DYNAMO_CHECK(decoded.has_value());
  return message;
}

}  // namespace

peer::BackupManifest WriteBackup(SimBackupFolders::Files* files, const std::string& id, const Topology& topology,
                                 const std::map<ObjectKey, Bytes>& objects, BackupSizes sizes) {
  std::map<std::pair<PartitionId, uint32_t>, std::map<Hash128, peer::BackupRecord>> parts;
  for (const auto& [key, object] : objects) {
    const Hash128 position = PositionOf(key, topology.ring_seed);
    const uint32_t n_val = PlacedBy(topology.types.at(key.type));
    peer::BackupRecord& record = parts[{PartitionOf(position, topology.partitions), n_val}][position];
    record.set_type(key.type);
    record.set_bucket(key.bucket);
    record.set_key(key.key);
    record.set_object(object);
  }
  peer::BackupManifest manifest;
  manifest.set_id(id);
  manifest.set_cluster(ToBytes(topology.cluster.value));
  manifest.set_partitions(topology.partitions);
  manifest.set_ring_seed(topology.ring_seed);
  for (const auto& [name, type] : topology.types) {
    peer::BackupType* out = manifest.add_types();
    out->set_name(name);
    out->set_policy(static_cast<uint32_t>(type.policy));
    out->set_n_val(type.n_val);
    out->set_durability(static_cast<uint32_t>(type.durability));
    if (type.datatype) out->set_datatype(static_cast<uint32_t>(*type.datatype));
  }
  for (const auto& [name, records] : parts) {
    peer::BackedUpPart* part = manifest.add_parts();
    part->set_partition(name.first);
    part->set_n_val(name.second);
    WritePart(files, id, part, records, sizes);
  }
  WriteManifest(files, manifest);
  return manifest;
}

BackupContent ReadBackup(const SimBackupFolders::Files& files, const std::string& id) {
  BackupContent content;
  content.manifest = Decoded<peer::BackupManifest>(files.at("manifests/" + id));
  for (const peer::BackedUpPart& part : content.manifest.parts()) {
    if (part.index().empty()) continue;
    const auto index = Decoded<peer::BackupIndex>(files.at(part.index()));
    const auto entries = EntriesByBlock(index);
    DYNAMO_CHECK(entries.has_value());
    for (size_t i = 0; i < entries->size(); ++i) {
      const peer::BackupBlock& block = index.blocks(static_cast<int>(i));
      const Bytes& pack = files.at(index.packs(static_cast<int>(block.pack())).name());
      const auto records = RecordsOf(pack.substr(block.offset(), block.bytes()), index, (*entries)[i]);
      DYNAMO_CHECK(records.has_value());
      for (const peer::BackupRecord& record : *records) {
        const ObjectKey key{record.type(), record.bucket(), record.key()};
        if (!content.objects.emplace(key, record.object()).second) content.twice.push_back(ToString(key));
      }
    }
  }
  return content;
}

void WriteManifest(SimBackupFolders::Files* files, const peer::BackupManifest& manifest) {
  (*files)["manifests/" + manifest.id()] = EncodeBackupBlock(manifest);
}

}  // namespace dynamo::sim

dynamo_layer(protocol USES dynamo_core dynamo_base protobuf::libprotobuf PkgConfig::ZSTD ZLIB::ZLIB
  PROTOS backup.proto consistent.proto journal.proto key.proto members.proto partition.proto peer.proto site.proto)
# An object file of its own, which a node of another release leaves out.
set_source_files_properties(protocol_versions.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

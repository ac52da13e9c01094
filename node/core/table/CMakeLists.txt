dynamo_layer(table USES dynamo_core)
# The simulator links this object file with planted bugs.
set_source_files_properties(procedures.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

dynamo_layer(core EXCLUDE "/core/table/" USES dynamo_base PkgConfig::LUA)
# Object files of their own, in whose place the simulator links those with planted bugs.
set_source_files_properties(redis/key_state.cc redis/key_value.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
add_subdirectory(table)

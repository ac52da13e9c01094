dynamo_layer(core EXCLUDE "/core/table/" USES dynamo_base PkgConfig::LUA)
add_subdirectory(table)

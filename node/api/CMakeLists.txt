dynamo_layer(api EXCLUDE "/api/dynamodb/" PROTOS riak/pb/riak.proto USES dynamo_admin dynamo_aws dynamo_tls dynamo_users dynamo_env dynamo_core dynamo_base dynamo_asio
  Boost::json protobuf::libprotobuf prometheus-cpp::core ZLIB::ZLIB)
add_subdirectory(dynamodb)

# The console's files, and the manual that it shows, become a source: see console_files.h.
file(GLOB console CONFIGURE_DEPENDS "admin/console/*")
file(GLOB manual CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/docs/*.md" "${PROJECT_SOURCE_DIR}/docs/reference/*.md")
set(files "")
foreach(path IN LISTS console)
  get_filename_component(name "${path}" NAME)
  list(APPEND files "${name}=${path}")
endforeach()
foreach(path IN LISTS manual)
  file(RELATIVE_PATH name "${PROJECT_SOURCE_DIR}/docs" "${path}")
  list(APPEND files "manual/${name}=${path}")
endforeach()
list(JOIN files "," files)
set(embedded "${CMAKE_CURRENT_BINARY_DIR}/console_data.cc")
add_custom_command(OUTPUT "${embedded}"
  COMMAND "${CMAKE_COMMAND}" "-DOUTPUT=${embedded}" "-DFILES=${files}" -P "${PROJECT_SOURCE_DIR}/cmake/Embed.cmake"
  DEPENDS ${console} ${manual} "${PROJECT_SOURCE_DIR}/cmake/Embed.cmake" VERBATIM)
set_source_files_properties("${embedded}" PROPERTIES COMPILE_OPTIONS "-w")
target_sources(dynamo_api PRIVATE "${embedded}")

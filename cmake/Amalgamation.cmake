# Compiles the layers of a node as two translation units, one for each core of a small host. Most of the time of a build
# without optimization goes into headers and templates, which each further unit repeats.

add_library(dynamo_amalgamation STATIC)
set_target_properties(dynamo_amalgamation PROPERTIES UNITY_BUILD OFF)
# A program that needs a part of a unit gets all of it, and so needs RocksDB's options for the linker.
target_link_libraries(dynamo_amalgamation PRIVATE dynamo_node INTERFACE dynamo_rocksdb)
add_dependencies(dynamo_amalgamation generated)

# dynamo_amalgamate(<unit> <layers>...): moves the sources of the layers into one unit. Generated sources stay.
function(dynamo_amalgamate unit)
  set(text "")
  foreach(layer IN LISTS ARGN)
    get_target_property(sources dynamo_${layer} SOURCES)
    foreach(source IN LISTS sources)
      cmake_path(IS_PREFIX PROJECT_BINARY_DIR "${source}" is_generated)
      if(NOT is_generated)
        file(RELATIVE_PATH path "${PROJECT_SOURCE_DIR}" "${source}")
        string(APPEND text "#include \"${path}\"\n")
        set_source_files_properties("${source}" TARGET_DIRECTORY dynamo_${layer} PROPERTIES HEADER_FILE_ONLY ON)
      endif()
    endforeach()
    set_target_properties(dynamo_${layer} PROPERTIES LINKER_LANGUAGE CXX)
    target_link_libraries(dynamo_${layer} INTERFACE dynamo_amalgamation)
  endforeach()
  file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/${unit}.cc" CONTENT "${text}")
  target_sources(dynamo_amalgamation PRIVATE "${PROJECT_BINARY_DIR}/${unit}.cc")
endfunction()

dynamo_amalgamate(inner_layers core protocol env service)
dynamo_amalgamate(outer_layers base table admin asio aws cli http kube tls users yaml adapter api dynamodb node)

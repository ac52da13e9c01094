# dynamo_layer(<name> [USES <libraries>...] [PROTOS <files>...])
#
# A static library for a layer, from all .cc files below the calling directory. The layer may include only the layers
# and libraries listed after USES.
function(dynamo_layer name)
  cmake_parse_arguments(LAYER "" "" "USES;PROTOS;EXCLUDE" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS "*.cc")
  foreach(pattern IN LISTS LAYER_EXCLUDE)
    list(FILTER sources EXCLUDE REGEX "${pattern}")
  endforeach()
  add_library(dynamo_${name} STATIC ${sources})
  target_include_directories(dynamo_${name} PUBLIC "${PROJECT_SOURCE_DIR}")
  target_link_libraries(dynamo_${name} PUBLIC ${LAYER_USES})
  if(LAYER_PROTOS)
    target_include_directories(dynamo_${name} SYSTEM PUBLIC "${PROJECT_BINARY_DIR}/proto")
    dynamo_protos(dynamo_${name} ${LAYER_PROTOS})
  endif()
endfunction()

# All generated headers, which clang-tidy needs from a build.
add_custom_target(generated)

# Generates C++ from .proto files into <build>/proto/<same path>, compiled as one unit and without warnings.
function(dynamo_protos target)
  set(out "${PROJECT_BINARY_DIR}/proto")
  set(text "")
  foreach(proto IN LISTS ARGN)
    file(RELATIVE_PATH path "${PROJECT_SOURCE_DIR}" "${CMAKE_CURRENT_SOURCE_DIR}/${proto}")
    string(REGEX REPLACE "\\.proto$" "" stem "${path}")
    add_custom_command(
      OUTPUT "${out}/${stem}.pb.cc" "${out}/${stem}.pb.h"
      COMMAND protobuf::protoc "--proto_path=${PROJECT_SOURCE_DIR}" "--cpp_out=${out}" "${path}"
      WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}"
      DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/${proto}" VERBATIM)
    string(MAKE_C_IDENTIFIER "generated_${stem}" generated)
    add_custom_target(${generated} DEPENDS "${out}/${stem}.pb.h")
    add_dependencies(generated ${generated})
    target_sources(${target} PUBLIC "${out}/${stem}.pb.h")
    # protoc gives two static variables the same names in each file.
    foreach(variable IN ITEMS schemas file_default_instances)
      string(APPEND text "#undef ${variable}\n#define ${variable} ${variable}_${generated}\n")
    endforeach()
    string(APPEND text "#include \"${stem}.pb.cc\"\n")
  endforeach()
  file(CONFIGURE OUTPUT "${out}/${target}.pb.cc" CONTENT "${text}")
  set_source_files_properties("${out}/${target}.pb.cc" PROPERTIES COMPILE_OPTIONS "-w")
  target_sources(${target} PRIVATE "${out}/${target}.pb.cc")
endfunction()

# --- tests ---------------------------------------------------------------------
#
# `tests/run LAYER` builds the target test_LAYER and runs the ctest tests with the label LAYER. With a sanitizer all layers
# are combined into `asan` or `tsan`, except that of the simulator, `asan-sim`. Tests with the label `soak`, and those
# that are LONG, run only with `tests/run --long`. tests/run also sets the timeouts.

foreach(layer IN ITEMS lint unit contract smoke searches scenarios cluster released sim-short tidy checker sim races chaos bench
                       compat console fresh package upgrade kubernetes tidy-all asan asan-sim fuzz tsan soak)
  add_custom_target(test_${layer})
endforeach()

# dynamo_test_layer(<variable> <layer>): sets the variable to the label that tests of <layer> have in this build.
function(dynamo_test_layer variable layer)
  if(DYNAMO_SOAK)
    set(layer soak)
  elseif(DYNAMO_SANITIZE STREQUAL "thread")
    set(layer tsan)
  elseif(DYNAMO_SANITIZE AND layer MATCHES "^(sim|scenarios)$")
    set(layer asan-sim)
  elseif(DYNAMO_SANITIZE AND NOT layer STREQUAL "fuzz")
    set(layer asan)
  endif()
  set(${variable} ${layer} PARENT_SCOPE)
endfunction()

# The tests that read the manual, from the tree or from a node. They have the label `manual`: .ci/release repeats only them
# for a commit that changes nothing else.
set(DYNAMO_MANUAL_READERS api_test console kubernetes_manual manifests manual_commands manual_metrics manual_settings node_test upgrade)

# dynamo_test_labels(<variable> <name> <label>): sets the variable to all labels of a test or test program.
function(dynamo_test_labels variable name label)
  if(name IN_LIST DYNAMO_MANUAL_READERS)
    list(APPEND label manual)
  endif()
  set(${variable} "${label}" PARENT_SCOPE)
endfunction()

# dynamo_program_test(<name> <layer> [LONG] COMMAND <command>... [NEEDS <targets>...] [PROPERTIES <ctest properties>...]):
# adds a test that runs a command. ctest knows a LONG test only with `-C long`.
function(dynamo_program_test name layer)
  cmake_parse_arguments(TEST "LONG" "" "COMMAND;NEEDS;PROPERTIES" ${ARGN})
  dynamo_test_layer(label ${layer})
  dynamo_test_labels(labels ${name} ${label})
  set(only)
  if(TEST_LONG)
    set(only CONFIGURATIONS long)
  endif()
  add_test(NAME ${name} ${only} COMMAND ${TEST_COMMAND})
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" ${TEST_PROPERTIES})
  if(TEST_NEEDS)
    add_dependencies(test_${label} ${TEST_NEEDS})
  endif()
endfunction()

# dynamo_test(<name> [USES <libraries>...] LABELS <layer> [SHARDS <count>] [PROPERTIES <ctest properties>...]): adds a
# GoogleTest program from all .cc files below the calling directory.
function(dynamo_test name)
  cmake_parse_arguments(TEST "" "LABELS;SHARDS" "USES;PROPERTIES" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS "*.cc")
  add_executable(${name} ${sources})
  target_include_directories(${name} PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_libraries(${name} PRIVATE ${TEST_USES} GTest::gtest_main GTest::gmock)
  dynamo_register_tests(${name} ${TEST_LABELS} SHARDS ${TEST_SHARDS} PROPERTIES ${TEST_PROPERTIES})
  list(TRANSFORM sources REPLACE "/[^/]*$" "" OUTPUT_VARIABLE folders)
  list(REMOVE_DUPLICATES folders)
  list(LENGTH folders units)
  if(DYNAMO_FOLDER_UNITS AND units GREATER 2)
    dynamo_precompile(${name} <gmock/gmock.h>)
  endif()
endfunction()

# dynamo_register_tests(<name> <layer> [SHARDS <count>] [PROPERTIES <ctest properties>...]): adds the tests of a GoogleTest
# program, in shards that run in parallel, by default four. Except for the searches, the test code is compiled without
# optimisation: that takes a third of the time, and the tests run as fast.
function(dynamo_register_tests name layer)
  cmake_parse_arguments(REGISTER "" "SHARDS" "PROPERTIES" ${ARGN})
  if(NOT REGISTER_SHARDS)
    set(REGISTER_SHARDS 4)
  endif()
  dynamo_test_layer(label ${layer})
  dynamo_test_labels(labels ${name} ${label})
  add_dependencies(test_${label} ${name})
  if(NOT layer STREQUAL "searches")
    target_compile_options(${name} PRIVATE -O0)
  endif()
  math(EXPR last "${REGISTER_SHARDS} - 1")
  foreach(share RANGE ${last})
    add_test(NAME ${name}_${share} COMMAND ${name} --gtest_brief=1)
    set_tests_properties(${name}_${share} PROPERTIES LABELS "${labels}" ${REGISTER_PROPERTIES}
      ENVIRONMENT "GTEST_TOTAL_SHARDS=${REGISTER_SHARDS};GTEST_SHARD_INDEX=${share}")
  endforeach()
endfunction()

# dynamo_soak(<sanitizers> <directories>...): adds test directories. If the sanitizers of this build match the regular
# expression <sanitizers>, their tests run only with `tests/run --long`.
function(dynamo_soak sanitizers)
  set(exclude)
  if(DYNAMO_SANITIZE MATCHES "${sanitizers}")
    set(DYNAMO_SOAK ON)
    set(exclude EXCLUDE_FROM_ALL)
  endif()
  foreach(directory IN LISTS ARGN)
    add_subdirectory(${directory} ${exclude})
  endforeach()
endfunction()

# dynamo_fuzz(<name> [USES <libraries>...]): adds the fuzz target <name>.cc.
#
# With the preset `asan` it is a libFuzzer program in the layer `fuzz`. In other builds it is a test in the layer `unit`
# that runs each input in corpus/<name> once, as a regression test.
function(dynamo_fuzz name)
  cmake_parse_arguments(FUZZ "" "" "USES" ${ARGN})
  add_executable(fuzz_${name} "${name}.cc")
  target_include_directories(fuzz_${name} PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_libraries(fuzz_${name} PRIVATE ${FUZZ_USES})
  set(corpus "${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name}")
  if(DYNAMO_BUILD_FUZZERS)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    set(found "${PROJECT_BINARY_DIR}/found/${name}") # New inputs and failing ones.
    file(MAKE_DIRECTORY "${found}")
    dynamo_program_test(fuzz_${name} fuzz NEEDS fuzz_${name}
      COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run" $<TARGET_FILE:fuzz_${name}> "${found}" "${corpus}")
  else()
    target_link_libraries(fuzz_${name} PRIVATE fuzz_replay)
    target_compile_options(fuzz_${name} PRIVATE -O0)
    dynamo_program_test(fuzz_corpus_${name} unit NEEDS fuzz_${name} COMMAND fuzz_${name} "${corpus}")
  endif()
endfunction()

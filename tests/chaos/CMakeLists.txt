# Tests with real processes in network namespaces, each with its own disk, under all faults that the host supports.
# tests/chaos/run starts them.
dynamo_layer(chaos EXCLUDE "_test\\.cc$" "/(main|packets|skewed_clock)\\.cc$"
  USES dynamo_cluster_harness dynamo_oracle dynamo_admin_client dynamo_base Boost::json)

file(GLOB chaos_test_sources CONFIGURE_DEPENDS "*_test.cc")
add_executable(chaos_test ${chaos_test_sources})
target_link_libraries(chaos_test PRIVATE dynamo_chaos GTest::gtest_main)
add_dependencies(chaos_test skewed-clock)
dynamo_register_tests(chaos_test unit)

# In the directory of dynamo-node, so that everything for a run can be copied at once.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bin")
set(CMAKE_LIBRARY_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bin")
pkg_check_modules(NETFILTER_QUEUE REQUIRED IMPORTED_TARGET libnetfilter_queue)
add_executable(chaos-packets packets.cc)
target_link_libraries(chaos-packets PRIVATE dynamo_base PkgConfig::NETFILTER_QUEUE)
# Without sanitizers, since it is loaded into programs without them.
add_library(skewed-clock MODULE skewed_clock.cc)
target_compile_options(skewed-clock PRIVATE -fno-sanitize=all)
target_link_options(skewed-clock PRIVATE -fno-sanitize=all)
add_executable(dynamo-chaos main.cc)
target_link_libraries(dynamo-chaos PRIVATE dynamo_chaos CLI11::CLI11)
add_dependencies(dynamo-chaos dynamo-node chaos-packets skewed-clock)
dynamo_program_test(chaos_short cluster NEEDS dynamo-chaos PROPERTIES RUN_SERIAL ON
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run" "${PROJECT_BINARY_DIR}/bin" --form smoke)
dynamo_program_test(chaos chaos NEEDS dynamo-chaos PROPERTIES RUN_SERIAL ON
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run" "${PROJECT_BINARY_DIR}/bin" --seconds 120)
dynamo_program_test(chaos_long chaos LONG PROPERTIES RUN_SERIAL ON
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run" "${PROJECT_BINARY_DIR}/bin" --form long)
dynamo_program_test(chaos_linearizable chaos PROPERTIES RUN_SERIAL ON
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/linearizable/run" "${PROJECT_BINARY_DIR}/bin" --seconds 60)
dynamo_program_test(chaos_bank chaos PROPERTIES RUN_SERIAL ON
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run" "${PROJECT_BINARY_DIR}/bin" --linearizable "${CMAKE_CURRENT_SOURCE_DIR}/bank.py" --seconds 45)
dynamo_program_test(chaos_carts chaos PROPERTIES RUN_SERIAL ON
  COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run" "${PROJECT_BINARY_DIR}/bin" --linearizable "${CMAKE_CURRENT_SOURCE_DIR}/carts.py"
          --only kill,halves,alone,one-way,bridge --seconds 30)
dynamo_program_test(lost_writes cluster NEEDS dynamo-node dynamoctl PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/lost_writes.py" "${PROJECT_BINARY_DIR}/bin")
dynamo_program_test(full_disks chaos NEEDS dynamo-node dynamoctl PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/full_disks.py" "${PROJECT_BINARY_DIR}/bin")
dynamo_program_test(chaos_restored_bank chaos NEEDS dynamo-chaos dynamoctl PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/restored_bank.py" "${PROJECT_BINARY_DIR}/bin")
dynamo_program_test(chaos_sites chaos NEEDS dynamoctl PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/sites/chaos.py" "${PROJECT_BINARY_DIR}/bin" --seconds 45)
dynamo_program_test(chaos_global_tables chaos NEEDS dynamoctl PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/sites/tables.py" "${PROJECT_BINARY_DIR}/bin" --seconds 90)
dynamo_program_test(guards_of_sites chaos NEEDS dynamoctl PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/sites/guards.py" "${PROJECT_BINARY_DIR}/bin")

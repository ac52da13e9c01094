# Tests with real processes, checked by the same oracle as the simulator. The harness runs nodes and clients: here on
# the loopback interface, in tests/chaos in network namespaces.
dynamo_layer(cluster_harness EXCLUDE "(_test|/other_release|/load_main)\\.cc$"
  USES dynamo_oracle dynamo_ctl dynamo_base dynamo_test_paths GTest::gtest PkgConfig::HTTPLIB)

file(GLOB cluster_test_sources CONFIGURE_DEPENDS "*_test.cc")
list(FILTER cluster_test_sources EXCLUDE REGEX "/kill_test\\.cc$")
add_executable(cluster_test ${cluster_test_sources})
target_link_libraries(cluster_test PRIVATE dynamo_cluster_harness dynamo_protocol dynamo_users dynamo_test_tls GTest::gtest_main GTest::gmock)
add_dependencies(cluster_test dynamo-node)

# Nodes with the protocol versions of other releases.
function(other_release name oldest newest)
  add_executable(${name} "${PROJECT_SOURCE_DIR}/node/main.cc" other_release.cc)
  set_target_properties(${name} PROPERTIES UNITY_BUILD OFF)
  target_compile_definitions(${name} PRIVATE DYNAMO_OLDEST_VERSION=${oldest} DYNAMO_NEWEST_VERSION=${newest})
  target_link_libraries(${name} PRIVATE dynamo_node)
  add_dependencies(cluster_test ${name})
endfunction()
set(versions_source "${PROJECT_SOURCE_DIR}/node/protocol/protocol_versions.cc")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${versions_source}")
file(READ "${versions_source}" versions)
if(NOT versions MATCHES "oldest = ([0-9]+), .newest = ([0-9]+)")
  message(FATAL_ERROR "${versions_source} does not name the oldest and the newest version")
endif()
set(oldest ${CMAKE_MATCH_1})
math(EXPR too_old "${oldest} - 1")
math(EXPR next "${CMAKE_MATCH_2} + 1")
math(EXPR too_new "${next} + 1")
other_release(dynamo-node-old 1 ${too_old})
other_release(dynamo-node-next ${oldest} ${next})
other_release(dynamo-node-far ${too_new} ${too_new})
# Also a smoke test, and therefore a separate program.
add_executable(kill_test kill_test.cc)
target_link_libraries(kill_test PRIVATE dynamo_cluster_harness GTest::gtest_main)
add_dependencies(kill_test dynamo-node)

# The tests run one at a time, since they have deadlines. With sanitizers, only the tests that exercise threads and
# sockets run by default, and the others in the soak form.
dynamo_test_layer(layer cluster)
add_dependencies(test_${layer} cluster_test)
dynamo_program_test(kill_test races NEEDS kill_test COMMAND kill_test PROPERTIES RUN_SERIAL ON)
set(discover NO_PRETTY_VALUES DISCOVERY_TIMEOUT 60)
if(DYNAMO_SANITIZE)
  set(threaded "Start*:BadInput*:Tls*:Users*")
  gtest_discover_tests(cluster_test ${discover} TEST_FILTER "-${threaded}" PROPERTIES LABELS soak RUN_SERIAL ON)
  list(APPEND discover TEST_FILTER "${threaded}")
else()
  dynamo_program_test(smoke_kill_test smoke NEEDS kill_test COMMAND kill_test
    PROPERTIES RUN_SERIAL ON ENVIRONMENT DYNAMO_TEST_FORM=quick)
endif()
gtest_discover_tests(cluster_test ${discover} PROPERTIES LABELS ${layer} RUN_SERIAL ON)
add_dependencies(test_soak cluster_test)
dynamo_program_test(dynamodb_reference cluster NEEDS dynamo-node dynamoctl
  COMMAND python3 -B "${PROJECT_SOURCE_DIR}/tests/compat/dynamodb_reference.py" "${PROJECT_BINARY_DIR}/bin"
  PROPERTIES RUN_SERIAL ON)

# In the directory of dynamo-node, for tests/kubernetes.
add_executable(dynamo-load load_main.cc)
target_link_libraries(dynamo-load PRIVATE dynamo_cluster_harness dynamo_oracle Boost::json CLI11::CLI11)
set_target_properties(dynamo-load PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bin")

find_package(GTest REQUIRED)
find_package(rapidcheck REQUIRED CONFIG)
include(GoogleTest)

# dynamo_script_test(<name> <layer> <script> <arguments>... [LONG]): adds a test that starts real nodes, and so runs alone.
# The script's first argument is the directory of the programs.
function(dynamo_script_test name layer script)
  dynamo_program_test(${name} ${layer} NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/${script}" "${PROJECT_BINARY_DIR}/bin" ${ARGN})
endfunction()

# dynamo_client_test(<name> <script> <arguments>...): the same for the layer `compat`. Its tests mostly wait, and each has
# addresses of its own, so they run side by side.
function(dynamo_client_test name script)
  dynamo_script_test(${name} compat ${script} ${ARGN})
  set_tests_properties(${name} PROPERTIES RUN_SERIAL OFF)
endfunction()

add_library(dynamo_test_paths STATIC lib/paths.cc)
target_include_directories(dynamo_test_paths PUBLIC "${PROJECT_SOURCE_DIR}")
target_compile_definitions(dynamo_test_paths PRIVATE
  DYNAMO_SOURCE_TREE="${PROJECT_SOURCE_DIR}" DYNAMO_BUILD_TREE="${PROJECT_BINARY_DIR}")

foreach(directory IN ITEMS lib/kube lib/s3 lib/tls unit contract cluster)
  add_subdirectory(${directory})
endforeach()
# Single-threaded tests have no data races.
dynamo_soak(thread oracle sim)
if(DYNAMO_SANITIZE STREQUAL "thread")
  # The script does not read the nodes' exit codes, so a race has to end its node.
  dynamo_program_test(global_tables tsan NEEDS dynamo-node dynamoctl
    PROPERTIES RUN_SERIAL ON ENVIRONMENT_MODIFICATION "TSAN_OPTIONS=string_append: halt_on_error=1"
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/dynamodb_replicas.py" "${PROJECT_BINARY_DIR}/bin"
      -k gets_the_items -k indexes_and_the_ttl -k deleted_from_either_side)
else()
  add_subdirectory(fuzz)
endif()
if(NOT DYNAMO_SANITIZE) # These tests do not benefit from sanitizers.
  add_subdirectory(tidy)
  add_subdirectory(checker)
  add_subdirectory(bench)
  add_subdirectory(chaos)
  # Layers whose tests are scripts.
  dynamo_client_test(compat compat/run)
  foreach(layer IN ITEMS fresh package)
    dynamo_script_test(${layer} ${layer} ${layer}/run)
  endforeach()
  dynamo_script_test(kubernetes_manual kubernetes kubernetes/run --manual)
  dynamo_script_test(kubernetes kubernetes kubernetes/run --no-manual)
  dynamo_script_test(upgrade upgrade compat/upgrade)
  dynamo_script_test(released released released/check.py)
  foreach(layer IN ITEMS compat fresh package kubernetes upgrade)
    add_dependencies(test_${layer} dynamo-load)
  endforeach()
  foreach(test IN ITEMS nine_nodes redis_differential dynamodb_cases usage_cases memory_stored backup_faults closed_ports
                        local_node audit_trail)
    dynamo_script_test(${test} cluster compat/${test}.py)
  endforeach()
  dynamo_script_test(memory_storm cluster compat/memory_storm.py --budget-mib 256 --seconds 60)
  dynamo_script_test(memory_storm_1024 chaos compat/memory_storm.py --budget-mib 1024 --seconds 60)
  foreach(mib IN ITEMS 256 1024)
    dynamo_script_test(memory_storm_${mib}_long chaos compat/memory_storm.py --budget-mib ${mib} --seconds 600 LONG)
  endforeach()
  dynamo_script_test(chaos_triggers chaos chaos/triggers.py --seconds 40 --changes 10000)
  dynamo_script_test(chaos_moves chaos chaos/moves.py --items 20000 --rate 300 --kills 1)
  dynamo_script_test(chaos_moves_long chaos chaos/moves.py LONG)
  foreach(test IN ITEMS dynamodb_races redis_memory consistent_conditions)
    dynamo_script_test(${test} races compat/${test}.py)
  endforeach()
  dynamo_script_test(large_sets races bench/large_sets.py)
  # The manual says what the programs do.
  dynamo_program_test(manual_commands compat NEEDS programs
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/manual/commands.py" "${PROJECT_BINARY_DIR}")
  dynamo_program_test(manual_settings contract NEEDS dynamo-node
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/manual/settings.py" "${PROJECT_BINARY_DIR}/bin/dynamo-node" --check)
  dynamo_program_test(manual_metrics contract COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/manual/metrics.py" --check)
  foreach(test IN ITEMS redis_import redis_beside_clients redis_cluster dynamodb_model dynamodb_differential dynamodb_import
                        dynamodb_kinesis dynamodb_recovery dynamodb_replicas dynamodb_exports dynamodb_triggers dynamodb_moves
                        log_take_over token_logins)
    dynamo_client_test(${test} compat/${test}.py)
  endforeach()
  dynamo_client_test(redis_differential_consistent compat/redis_differential.py --consistent --commands 4000)
  dynamo_script_test(console console console/run "${PROJECT_BINARY_DIR}/console")
  dynamo_program_test(kubectl_dynamo unit COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/package/kubectl_dynamo_test.py")
  dynamo_program_test(backups_in_s3 compat NEEDS contract_test
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/s3" $<TARGET_FILE:contract_test>)
endif()

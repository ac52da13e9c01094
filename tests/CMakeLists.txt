find_package(GTest REQUIRED)
find_package(rapidcheck REQUIRED CONFIG)
include(GoogleTest)

foreach(directory IN ITEMS lib/kube lib/s3 lib/tls unit contract cluster)
  add_subdirectory(${directory})
endforeach()
# Single-threaded tests have no data races.
dynamo_soak(thread oracle sim)
if(NOT DYNAMO_SANITIZE STREQUAL "thread")
  add_subdirectory(fuzz)
endif()
if(NOT DYNAMO_SANITIZE) # These tests do not benefit from sanitizers.
  add_subdirectory(tidy)
  add_subdirectory(checker)
  add_subdirectory(bench)
  add_subdirectory(chaos)
  # Layers whose tests are scripts.
  foreach(layer IN ITEMS compat fresh package kubernetes)
    dynamo_program_test(${layer} ${layer} NEEDS programs dynamo-load PROPERTIES RUN_SERIAL ON
      COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/${layer}/run" "${PROJECT_BINARY_DIR}/bin")
  endforeach()
  dynamo_program_test(kubectl_dynamo unit COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/package/kubectl_dynamo_test.py")
  dynamo_program_test(backups_in_s3 compat NEEDS contract_test
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/s3" $<TARGET_FILE:contract_test>)
  dynamo_program_test(redis_replies compat NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/redis_differential.py" "${PROJECT_BINARY_DIR}/bin")
  dynamo_program_test(redis_replies_consistent compat NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/redis_differential.py" "${PROJECT_BINARY_DIR}/bin" --consistent --commands 4000)
  dynamo_program_test(redis_import compat NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/redis_import.py" "${PROJECT_BINARY_DIR}/bin")
  dynamo_program_test(redis_beside_clients compat NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/redis_beside_clients.py" "${PROJECT_BINARY_DIR}/bin")
  dynamo_program_test(redis_cluster compat NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/redis_cluster.py" "${PROJECT_BINARY_DIR}/bin")
  foreach(test IN ITEMS model cases differential import kinesis)
    dynamo_program_test(dynamodb_${test} compat NEEDS programs PROPERTIES RUN_SERIAL ON
      COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/dynamodb_${test}.py" "${PROJECT_BINARY_DIR}/bin")
  endforeach()
  dynamo_program_test(dynamodb_races cluster NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/dynamodb_races.py" "${PROJECT_BINARY_DIR}/bin")
  dynamo_program_test(large_sets cluster NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/bench/large_sets.py" "${PROJECT_BINARY_DIR}/bin")
  dynamo_program_test(redis_memory cluster NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/redis_memory.py" "${PROJECT_BINARY_DIR}/bin")
  dynamo_program_test(consistent_conditions cluster NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/consistent_conditions.py" "${PROJECT_BINARY_DIR}/bin")
  dynamo_program_test(nine_nodes cluster NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/compat/nine_nodes.py" "${PROJECT_BINARY_DIR}/bin")
  dynamo_program_test(console console NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/console/run" "${PROJECT_BINARY_DIR}/bin" "${PROJECT_BINARY_DIR}/console")
  # The manual says what the programs do.
  dynamo_program_test(manual_commands compat NEEDS programs PROPERTIES RUN_SERIAL ON
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/manual/commands.py" "${PROJECT_BINARY_DIR}")
  dynamo_program_test(manual_settings contract NEEDS dynamo-node
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/manual/settings.py" "${PROJECT_BINARY_DIR}/bin/dynamo-node" --check)
endif()

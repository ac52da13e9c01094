# Benchmarks of single components. ctest only checks that they run; to measure:
#   cmake --build --preset release --target storage_bench && build/release/tests/bench/storage_bench
find_package(benchmark REQUIRED CONFIG)

add_executable(storage_bench storage_bench.cc)
target_include_directories(storage_bench PRIVATE "${PROJECT_SOURCE_DIR}")
target_link_libraries(storage_bench PRIVATE dynamo_adapter benchmark::benchmark_main)
dynamo_program_test(storage_bench_runs bench NEEDS storage_bench COMMAND storage_bench --benchmark_min_time=0.001)

# For compare.py, beside the programs that it measures.
add_executable(relay relay.cc)
set_target_properties(relay PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bin")

dynamo_program_test(training_runs bench NEEDS programs PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/training.py" "${PROJECT_BINARY_DIR}/bin" --keys 500)
dynamo_program_test(bench_routes_by_ring bench NEEDS programs PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/routing_test.py" "${PROJECT_BINARY_DIR}/bin")
dynamo_program_test(followers_runs bench NEEDS programs PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/followers.py" "${PROJECT_BINARY_DIR}/bin" --short)
dynamo_program_test(backup_log_runs bench NEEDS programs PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/backup_log.py" "${PROJECT_BINARY_DIR}/bin" --short)
dynamo_program_test(disk_runs bench NEEDS programs PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/disk.py" "${PROJECT_BINARY_DIR}/bin" --gigabytes 0.1 --rounds 1)
dynamo_program_test(wide_runs bench NEEDS programs PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/wide.py" "${PROJECT_BINARY_DIR}/bin" --rounds 1 --rows "BatchGetItem|HTTP: read of 100 ")
dynamo_program_test(changes_runs bench NEEDS programs PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/changes.py" "${PROJECT_BINARY_DIR}/bin" triggers exports --short)
dynamo_program_test(arrival_runs bench NEEDS programs PROPERTIES RUN_SERIAL ON
  COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/arrival.py" "${PROJECT_BINARY_DIR}/bin" start copy --short)

# The simulator: the ports over virtual time, and whole clusters over the ports.
dynamo_layer(sim EXCLUDE "/(simulate|no_planted_bugs)\\.cc$" "_test\\.cc$" "/tests/sim/.*/"
  USES dynamo_env dynamo_protocol dynamo_core dynamo_base dynamo_adapter)

file(GLOB sim_test_sources CONFIGURE_DEPENDS "*_test.cc")
add_executable(sim_test ${sim_test_sources})
target_link_libraries(sim_test PRIVATE dynamo_sim GTest::gtest_main GTest::gmock)
dynamo_register_tests(sim_test unit)

# The service with the bugs of planted_bugs.txt, of which each simulated cluster chooses one. The value of a Redis key
# and the steps of consistent types are in the core, but what they promise shows only among nodes.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
get_target_property(service_sources dynamo_service SOURCES)
list(APPEND service_sources "${PROJECT_SOURCE_DIR}/node/core/redis/key_state.cc" "${PROJECT_SOURCE_DIR}/node/core/redis/key_value.cc")
file(GLOB consistent_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/node/core/consistent/*.cc")
foreach(part IN ITEMS exchange fence global/replica_stamps_and_outbox global/send_progress item_writer procedures replica_record
                      replication seals stream_shards transaction_status)
  list(APPEND service_sources "${PROJECT_SOURCE_DIR}/node/core/table/${part}.cc")
endforeach()
list(APPEND service_sources ${consistent_sources}
  "${PROJECT_SOURCE_DIR}/node/protocol/log_files.cc" "${PROJECT_SOURCE_DIR}/node/protocol/log_spans.cc"
  "${PROJECT_SOURCE_DIR}/node/core/topology/site_change_and_pairing.cc")
foreach(part IN ITEMS redis_batch commands/redis_copy_commands redis_requests redis_session)
  list(APPEND service_sources "${PROJECT_SOURCE_DIR}/node/api/redis/${part}.cc")
endforeach()
set(service_bugs "${CMAKE_CURRENT_BINARY_DIR}/service_bugs")
set(source_names)
set(planted_sources "${service_bugs}/planted_bugs.cc")
foreach(source IN LISTS service_sources)
  file(RELATIVE_PATH name "${PROJECT_SOURCE_DIR}" "${source}")
  list(APPEND source_names "${name}")
  list(APPEND planted_sources "${service_bugs}/${name}")
endforeach()
add_custom_command(OUTPUT ${planted_sources}
  COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/plant_bugs.py" "${service_bugs}" ${source_names}
  WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}"
  DEPENDS plant_bugs.py planted_bugs.txt ${service_sources}
  COMMENT "Planting bugs in the service" VERBATIM)
add_library(dynamo_service_bugs OBJECT EXCLUDE_FROM_ALL ${planted_sources})
target_link_libraries(dynamo_service_bugs PUBLIC dynamo_api dynamo_env)
target_compile_options(dynamo_service_bugs PRIVATE -O1)
if(DYNAMO_FOLDER_UNITS)
  dynamo_precompile(dynamo_service_bugs node/env/shard_env.h node/protocol/messages.h)
else()
  # The API is another library, whose private names may equal those of the service.
  set_target_properties(dynamo_service_bugs PROPERTIES UNITY_BUILD_MODE GROUP)
  foreach(source IN LISTS planted_sources)
    set_source_files_properties("${source}" PROPERTIES UNITY_GROUP service)
    if(source MATCHES "/service_bugs/node/api/")
      set_source_files_properties("${source}" PROPERTIES UNITY_GROUP api)
    endif()
  endforeach()
endif()
if(NOT DYNAMO_SANITIZE)
  dynamo_program_test(planted_bugs_apply lint PROPERTIES WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}"
    COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/plant_bugs.py" "${service_bugs}" ${source_names})
endif()
dynamo_program_test(plant_bugs unit COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/plant_bugs_test.py")

# Clusters of real nodes. A program links them with dynamo_sim_plain, the service of production, or with
# dynamo_sim_planted.
file(GLOB cluster_sources CONFIGURE_DEPENDS "cluster/*.cc")
list(FILTER cluster_sources EXCLUDE REGEX "_test\\.cc$")
add_library(dynamo_sim_cluster STATIC ${cluster_sources})
target_link_libraries(dynamo_sim_cluster PUBLIC dynamo_api dynamo_sim dynamo_oracle Boost::json)
add_library(dynamo_no_planted_bugs STATIC no_planted_bugs.cc)
target_link_libraries(dynamo_no_planted_bugs PRIVATE dynamo_base)
add_library(dynamo_sim_plain INTERFACE)
target_link_libraries(dynamo_sim_plain INTERFACE dynamo_sim_cluster dynamo_service dynamo_no_planted_bugs)
# The originals of the planted parts of the core and the API share object files with other parts. The linker gets both,
# and takes the first: object files precede libraries.
add_library(dynamo_sim_planted INTERFACE)
target_sources(dynamo_sim_planted INTERFACE $<TARGET_OBJECTS:dynamo_service_bugs>)
target_link_libraries(dynamo_sim_planted INTERFACE dynamo_sim_cluster dynamo_service_bugs)
target_link_options(dynamo_sim_planted INTERFACE LINKER:--allow-multiple-definition)

add_library(simulate_main OBJECT simulate.cc)
target_link_libraries(simulate_main PRIVATE dynamo_sim_cluster CLI11::CLI11)
add_executable(simulate $<TARGET_OBJECTS:simulate_main>)
if(DYNAMO_SANITIZE MATCHES "address")
  # Without optimization the sanitized simulator is too slow. Its service is then the one that the scenarios need anyway.
  target_link_libraries(simulate PRIVATE dynamo_sim_planted)
  foreach(library IN ITEMS base core table protocol env oracle sim sim_cluster)
    target_compile_options(dynamo_${library} PRIVATE -O1)
  endforeach()
  foreach(library IN ITEMS service_bugs oracle sim sim_cluster)
    target_compile_options(dynamo_${library} PRIVATE -fno-sanitize-coverage=inline-8bit-counters,pc-table)
  endforeach()
else()
  target_link_libraries(simulate PRIVATE dynamo_sim_plain)
endif()
add_executable(simulate_bugs EXCLUDE_FROM_ALL $<TARGET_OBJECTS:simulate_main>)
target_link_libraries(simulate_bugs PRIVATE dynamo_sim_planted)

file(GLOB cluster_test_sources CONFIGURE_DEPENDS "cluster/*_test.cc")
add_executable(sim_cluster_test ${cluster_test_sources})
target_link_libraries(sim_cluster_test PRIVATE dynamo_sim_plain GTest::gtest_main GTest::gmock)
dynamo_register_tests(sim_cluster_test unit)

add_subdirectory(scenarios)
if(NOT DYNAMO_SANITIZE)
  add_subdirectory(membership)
endif()

# What failed once does not fail again. And tests that cannot fail prove nothing: each
# planted bug has to be found. Sanitizers would add nothing but time to either.
if(NOT DYNAMO_SANITIZE)
  dynamo_program_test(sim_regressions sim COMMAND simulate --regressions "${CMAKE_CURRENT_SOURCE_DIR}/regressions")
  dynamo_program_test(sim_finds_planted_bugs sim NEEDS simulate_bugs PROPERTIES PROCESSORS 2
    COMMAND simulate_bugs --bug-table --jobs 2)
endif()

function(simulate_test name)
  dynamo_program_test(${name} sim NEEDS simulate PROPERTIES PROCESSORS 2 COMMAND simulate --jobs 2 ${ARGN})
endfunction()

# seeds_test(<name> <count> <all> <every> <options>...): runs <count> seeds after the first 150, which are those of CI.
# The long form adds the first <all> seeds. With sanitizers the test runs one in <every> of these instead.
function(seeds_test name count all every)
  if(DYNAMO_SANITIZE)
    simulate_test(${name} --seeds 1..${all} --every ${every} ${ARGN})
    return()
  endif()
  math(EXPR last "150 + ${count}")
  simulate_test(${name} --seeds 151..${last} ${ARGN})
  simulate_test(${name}_long --seeds 1..${all} ${ARGN} LONG)
endfunction()

# Without --seeds, DYNAMO_TEST_FORM chooses them: 50,000 in the long form, and 40 under sanitizers.
set(summary --summary "${CMAKE_CURRENT_BINARY_DIR}/seeds.json")
if(DYNAMO_SANITIZE)
  simulate_test(sim_seeds ${summary})
else()
  simulate_test(sim_seeds --seeds 151..350)
  simulate_test(sim_seeds_long ${summary} LONG)
endif()
simulate_test(sim_seeds_other_paths --only quick=other LONG)
# Bucket types get another N as well, while members come and go and all else fails.
seeds_test(sim_seeds_n 50 150 100 --only ring=always --only n=changes)
seeds_test(sim_storms 150 1000 100 --only consistent=storm)
seeds_test(sim_storms_tables 150 1000 100 --only consistent=storm --only tables=always)
seeds_test(sim_storms_redis 100 1000 100 --only consistent=storm --only redis=transactions)
seeds_test(sim_seeds_redis 30 500 100 --only redis=transactions)
seeds_test(sim_seeds_tables 100 300 100 --only tables=always --only streams=splitting)
seeds_test(sim_seeds_sites 100 2000 200 --only sites=several)
seeds_test(sim_seeds_replicas 50 1000 200 --only sites=several --only tables=always)

if(NOT DYNAMO_SANITIZE)
  dynamo_program_test(smoke_simulated_clusters smoke NEEDS simulate PROPERTIES COST 100
    COMMAND simulate --seeds 1..$<IF:$<BOOL:${DYNAMO_AMALGAMATE}>,5,50>)
  # Not in `smoke`, because planted bugs need a second build of the service.
  foreach(bug IN ITEMS ack-before-w merge-drops-concurrent)
    dynamo_program_test(sim_short_finds_${bug} sim-short COMMAND simulate_bugs --seeds 1..500 --plant ${bug} --expect-violation)
  endforeach()
  dynamo_program_test(sim_short_storms sim-short COMMAND simulate_bugs --seeds 1..100 --only consistent=storm)
  dynamo_program_test(sim_short_storms_tables sim-short
    COMMAND simulate_bugs --seeds 1..60 --only consistent=storm --only tables=always)
  dynamo_program_test(sim_short_finds_fence-not-read sim-short
    COMMAND simulate_bugs --seeds 1..100 --only consistent=storm --only tables=always --plant fence-not-read --expect-violation)
  dynamo_program_test(sim_short_storms_redis sim-short
    COMMAND simulate_bugs --seeds 1..30 --only consistent=storm --only redis=transactions)
  dynamo_program_test(transaction_model sim-short COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/transaction_model.py")
  dynamo_program_test(recovery_model sim-short COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/recovery_model.py")
  dynamo_program_test(replica_model sim-short COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/replica_model.py")
  dynamo_program_test(sim_short_finds_no-fetch sim-short
    COMMAND simulate_bugs --seeds 1..100 --only consistent=storm --plant no-fetch --expect-violation)
  dynamo_program_test(sim_short_sites sim-short COMMAND simulate_bugs --seeds 1..40 --only sites=several)
  dynamo_program_test(sim_short_replicas sim-short
    COMMAND simulate_bugs --seeds 1..20 --only sites=several --only tables=always)
  # The next seeds, as many as CI has time for.
  dynamo_program_test(sim_short_seeds sim-short NEEDS simulate_bugs PROPERTIES PROCESSORS 2
    COMMAND simulate_bugs --seeds 51..150 --jobs 2)
endif()

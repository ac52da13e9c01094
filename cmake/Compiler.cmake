# Supported compilers, and the flags shared by all targets.
#
# Older compilers are rejected instead of worked around: g++ 12 miscompiles co_await on temporaries, and clang 16
# with TSan reports races in correct coroutines.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
    message(FATAL_ERROR "g++ ${CMAKE_CXX_COMPILER_VERSION} is too old. "
      "Install g++ 16, or the package clang-19 and use a preset, for example: cmake --preset dev")
  endif()
elseif(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS 19)
    message(FATAL_ERROR "clang ${CMAKE_CXX_COMPILER_VERSION} is too old. "
      "Install the package clang-19 and use a preset, for example: cmake --preset dev")
  endif()
else()
  message(FATAL_ERROR "Unsupported compiler ${CMAKE_CXX_COMPILER_ID}. Install the package clang-19.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # The settings are a part of the command, so that they hold whichever program starts the build.
  set(CMAKE_CXX_COMPILER_LAUNCHER env
    GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864 # Huge pages make the compiler faster.
    "CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}" CCACHE_NOHASHDIR=1 # Clones in other directories share the results.
    CCACHE_SLOPPINESS=pch_defines,time_macros # For precompiled headers.
    "${CCACHE_PROGRAM}")
endif()
find_program(LLD_PROGRAM NAMES ld.lld-19 ld.lld)
if(LLD_PROGRAM AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_link_options("-fuse-ld=${LLD_PROGRAM}")
endif()

option(DYNAMO_WERROR "Treat warnings as errors" OFF)
add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor)
if(DYNAMO_WERROR)
  add_compile_options(-Werror)
endif()
# Keeps paths of the build host out of the binaries, and lets ccache share results between checkouts.
add_compile_options("-ffile-prefix-map=${CMAKE_SOURCE_DIR}=.")

set(DYNAMO_SANITIZE "" CACHE STRING "Sanitizers, as -fsanitize= takes them")
if(DYNAMO_SANITIZE)
  add_compile_options("-fsanitize=${DYNAMO_SANITIZE}" -fno-sanitize-recover=all -fno-omit-frame-pointer)
  add_link_options("-fsanitize=${DYNAMO_SANITIZE}")
endif()
option(DYNAMO_BUILD_FUZZERS "Build the libFuzzer targets (clang only)" OFF)
if(DYNAMO_BUILD_FUZZERS)
  # The coverage that libFuzzer needs. Without optimization it adds nothing to the time of the build.
  add_compile_options(-fsanitize-coverage=inline-8bit-counters,pc-table)
endif()
option(DYNAMO_COVERAGE "Instrument for source-based coverage (clang)" OFF)
if(DYNAMO_COVERAGE)
  add_compile_options(-fprofile-instr-generate -fcoverage-mapping)
  add_link_options(-fprofile-instr-generate)
endif()
set(DYNAMO_PROFILE "" CACHE STRING "Profile-guided optimization (clang): 'generate', or the profile to use")
if(DYNAMO_PROFILE STREQUAL "generate")
  add_compile_options(-fprofile-generate)
  add_link_options(-fprofile-generate)
elseif(DYNAMO_PROFILE)
  if(NOT EXISTS "${DYNAMO_PROFILE}")
    message(FATAL_ERROR "The profile ${DYNAMO_PROFILE} does not exist. packaging/optimize makes it, and builds with it.")
  endif()
  # Each program has another main, of which the compiler would warn.
  add_compile_options("-fprofile-use=${DYNAMO_PROFILE}" -Wno-backend-plugin)
  # A write spreads its time over hundreds of functions, of which all but the hottest would be compiled for size.
  add_compile_options("SHELL:-mllvm -pgso=false")
  add_link_options("LINKER:-mllvm,-pgso=false")
  set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
endif()

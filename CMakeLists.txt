# The oldest version is that of Debian 12, where ./quickstart needs no other source of packages.
cmake_minimum_required(VERSION 3.25...4.4)

# Presets name a compiler. If it is missing, CMake's own message does not say which package to install.
if(CMAKE_CXX_COMPILER)
  find_program(DYNAMO_COMPILER "${CMAKE_CXX_COMPILER}" NO_CACHE)
  if(NOT DYNAMO_COMPILER)
    string(REPLACE "clang++" "clang" package "${CMAKE_CXX_COMPILER}")
    message(FATAL_ERROR "${CMAKE_CXX_COMPILER} is not installed. Install the package ${package}, "
      "or everything at once: ./packages install build test")
  endif()
endif()
project(dynamo VERSION 0.4.0 LANGUAGES CXX)

list(APPEND CMAKE_MODULE_PATH "${CMAKE_CURRENT_SOURCE_DIR}/cmake")
include(Compiler)
include(Dependencies)
include(Layers)
include(Units)

option(DYNAMO_BUILD_TESTS "Build the tests" ON)
option(DYNAMO_AMALGAMATE "Compile a node as two translation units" OFF)

add_subdirectory(common)
# All programs are built in one directory: build/<preset>/bin.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bin")
add_subdirectory(node)
if(DYNAMO_AMALGAMATE)
  include(Amalgamation)
endif()
add_subdirectory(operator)
add_subdirectory(tools)
unset(CMAKE_RUNTIME_OUTPUT_DIRECTORY)
# The programs in the container image and those that `cmake --install` installs.
add_custom_target(programs DEPENDS dynamo-node dynamoctl dynamo-bench)
if(TARGET dynamo-operator)
  add_dependencies(programs dynamo-operator)
endif()
add_subdirectory(packaging)
if(DYNAMO_BUILD_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
if(DYNAMO_FOLDER_UNITS)
  dynamo_divide_into_units("${PROJECT_SOURCE_DIR}")
endif()

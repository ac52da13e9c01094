# Translation units for the builds in which sources are edited: one for each folder, and precompiled headers.

option(DYNAMO_FOLDER_UNITS "Compile each folder as one translation unit" OFF)

# dynamo_folder_units(<target>): makes a unit of the sources in each folder, or several if they are large.
function(dynamo_folder_units target)
  set(bytes_max 110000) # About 2,500 lines.
  get_target_property(sources ${target} SOURCES)
  get_target_property(directory ${target} SOURCE_DIR)
  list(FILTER sources INCLUDE REGEX "\\.cc$")
  foreach(source IN LISTS sources)
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY "${directory}")
    string(REGEX REPLACE "^.*/service_bugs/" "${PROJECT_SOURCE_DIR}/" original "${source}")
    cmake_path(IS_PREFIX PROJECT_BINARY_DIR "${original}" is_generated)
    if(is_generated OR NOT EXISTS "${original}")
      continue()
    endif()
    cmake_path(GET original PARENT_PATH folder)
    file(RELATIVE_PATH folder "${PROJECT_SOURCE_DIR}" "${folder}")
    string(MAKE_C_IDENTIFIER "${folder}" folder)
    file(SIZE "${original}" bytes)
    math(EXPR part "(0${bytes_of_${folder}} + ${bytes} / 2) / ${bytes_max}")
    math(EXPR bytes_of_${folder} "0${bytes_of_${folder}} + ${bytes}")
    set_source_files_properties("${source}" TARGET_DIRECTORY ${target} PROPERTIES UNITY_GROUP ${folder}_${part})
  endforeach()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
endfunction()

# dynamo_precompile(<target> <headers>...): worth its time only for a target of several units.
function(dynamo_precompile target)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    list(TRANSFORM ARGN REPLACE "^([^<].*)$" "${PROJECT_SOURCE_DIR}/\\1")
    target_precompile_headers(${target} PRIVATE ${ARGN})
    target_compile_options(${target} PRIVATE "SHELL:-Xclang -fno-pch-timestamp") # For ccache.
  endif()
endfunction()

# dynamo_divide_into_units(<directory>): gives folder units to all targets below the directory that have unity builds.
function(dynamo_divide_into_units directory)
  get_directory_property(targets DIRECTORY "${directory}" BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(unity ${target} UNITY_BUILD)
    get_target_property(type ${target} TYPE)
    if(unity AND NOT type MATCHES "UTILITY|INTERFACE")
      dynamo_folder_units(${target})
    endif()
  endforeach()
  get_directory_property(directories DIRECTORY "${directory}" SUBDIRECTORIES)
  foreach(below IN LISTS directories)
    dynamo_divide_into_units("${below}")
  endforeach()
endfunction()

# Static checks: common linters, and the project's own rules, which those do not cover.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
set(here "${CMAKE_CURRENT_SOURCE_DIR}")

foreach(linter IN ITEMS clang-format shellcheck ruff mypy eslint)
  dynamo_program_test(${linter} lint COMMAND "${here}/linter" ${linter})
endforeach()
dynamo_program_test(clang-tidy tidy NEEDS generated COMMAND "${here}/clang_tidy.py" "${PROJECT_BINARY_DIR}")
dynamo_program_test(clang-tidy-all tidy-all NEEDS generated COMMAND "${here}/clang_tidy.py" "${PROJECT_BINARY_DIR}" --all)
dynamo_program_test(house_rules lint COMMAND "${Python3_EXECUTABLE}" -B "${here}/tidy.py" "${PROJECT_SOURCE_DIR}")
dynamo_program_test(release_check lint COMMAND "${Python3_EXECUTABLE}" -B "${PROJECT_SOURCE_DIR}/.ci/release_test.py")
# Each rule has a test with a tree that violates it.
dynamo_program_test(house_rules_can_fail lint
  COMMAND "${Python3_EXECUTABLE}" -B -m unittest discover --start-directory "${here}" --pattern "*_test.py")

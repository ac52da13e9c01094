# What is written twice stays the same twice; and the example app's own tests.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
dynamo_program_test(manifests unit COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/manifests_test.py")
dynamo_program_test(argocd_health unit COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/health_test.py")
dynamo_program_test(cart unit COMMAND "${Python3_EXECUTABLE}" -B "${PROJECT_SOURCE_DIR}/examples/cart/cart_test.py")

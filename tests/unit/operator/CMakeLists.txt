# The longest tests of their layer begin first, so that no core waits for them at the end.
dynamo_test(operator_test USES dynamo_operator_controller fake_kubernetes dynamo_allocator LABELS unit PROPERTIES COST 100)
target_compile_definitions(operator_test PRIVATE DYNAMO_TREE="${PROJECT_SOURCE_DIR}")

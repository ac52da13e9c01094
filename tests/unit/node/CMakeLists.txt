dynamo_test(node_test USES dynamo_node rapidcheck_gtest rapidcheck LABELS unit)
target_compile_definitions(node_test PRIVATE DYNAMO_NODE_PROGRAM="$<TARGET_FILE:dynamo-node>" DYNAMO_TREE="${PROJECT_SOURCE_DIR}")
add_dependencies(node_test dynamo-node)

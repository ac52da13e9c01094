dynamo_test(node_test USES dynamo_node rapidcheck_gtest rapidcheck dynamo_test_paths LABELS unit)
add_dependencies(node_test dynamo-node)

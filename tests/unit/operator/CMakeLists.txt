# The longest tests of their layer begin first, so that no core waits for them at the end.
dynamo_test(operator_test USES dynamo_operator_controller fake_kubernetes dynamo_allocator dynamo_test_paths LABELS unit PROPERTIES COST 100)

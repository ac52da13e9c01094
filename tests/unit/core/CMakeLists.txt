dynamo_test(core_test USES dynamo_core dynamo_allocator rapidcheck_gtest rapidcheck LABELS unit)

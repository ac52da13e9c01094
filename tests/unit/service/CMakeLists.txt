dynamo_test(service_test USES dynamo_service dynamo_sim rapidcheck_gtest rapidcheck LABELS unit)

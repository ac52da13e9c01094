dynamo_test(api_test USES dynamo_api dynamo_dynamodb dynamo_adapter dynamo_test_tls LABELS unit)

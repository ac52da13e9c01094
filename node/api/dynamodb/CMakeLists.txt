dynamo_layer(dynamodb USES dynamo_api dynamo_aws dynamo_table)

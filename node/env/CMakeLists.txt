dynamo_layer(env USES dynamo_table dynamo_core dynamo_protocol dynamo_base dynamo_asio)

dynamo_layer(table USES dynamo_core)

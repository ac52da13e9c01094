dynamo_layer(status USES dynamo_admin dynamo_asio dynamo_base Threads::Threads)

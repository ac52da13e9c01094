dynamo_layer(aws USES dynamo_http dynamo_base OpenSSL::Crypto)

dynamo_layer(aws USES dynamo_base OpenSSL::Crypto)

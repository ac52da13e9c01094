dynamo_layer(users USES dynamo_yaml dynamo_tls dynamo_base OpenSSL::Crypto)
target_link_libraries(dynamo_users PRIVATE Boost::json PkgConfig::CJOSE)

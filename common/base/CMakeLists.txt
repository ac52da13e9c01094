dynamo_layer(base USES Boost::headers tl::expected PkgConfig::XXHASH OpenSSL::Crypto fmt::fmt)
target_link_libraries(dynamo_base PRIVATE ${CCTZ_LIBRARY})

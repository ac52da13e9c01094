dynamo_layer(s3 USES dynamo_aws dynamo_http dynamo_asio dynamo_base Boost::json)
target_link_libraries(dynamo_s3 PRIVATE pugixml::pugixml)

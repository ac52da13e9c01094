dynamo_layer(ctl USES dynamo_admin_client dynamo_users dynamo_tls dynamo_cli dynamo_s3 dynamo_status dynamo_http dynamo_table dynamo_core dynamo_base ZLIB::ZLIB Boost::json CLI11::CLI11 Threads::Threads EXCLUDE "main\\.cc$")
add_executable(dynamoctl main.cc)
target_link_libraries(dynamoctl PRIVATE dynamo_ctl)

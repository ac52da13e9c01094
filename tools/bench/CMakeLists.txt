dynamo_layer(bench USES dynamo_admin_client dynamo_aws dynamo_core dynamo_base OpenSSL::SSL Boost::json CLI11::CLI11 EXCLUDE "main\\.cc$")
add_executable(dynamo-bench main.cc)
target_link_libraries(dynamo-bench PRIVATE dynamo_bench dynamo_cli)

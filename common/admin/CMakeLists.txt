dynamo_layer(admin USES dynamo_base Boost::json prometheus-cpp::core EXCLUDE "client\\.cc$")

# The client is a library of its own, so that a node is built without it.
add_library(dynamo_admin_client STATIC client.cc http_client.cc)
target_link_libraries(dynamo_admin_client PUBLIC dynamo_admin dynamo_asio PRIVATE dynamo_http)

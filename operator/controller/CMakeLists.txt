dynamo_layer(operator_controller USES dynamo_aws dynamo_operator_cluster dynamo_admin_client dynamo_status prometheus-cpp::core PkgConfig::HTTPLIB)

dynamo_layer(adapter USES dynamo_env dynamo_protocol dynamo_core dynamo_base dynamo_s3 dynamo_kube dynamo_tls dynamo_http dynamo_asio dynamo_rocksdb dynamo_allocator
  spdlog::spdlog)

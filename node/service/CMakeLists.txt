dynamo_layer(service USES dynamo_env dynamo_protocol dynamo_core dynamo_base Boost::json)
if(DYNAMO_FOLDER_UNITS)
  dynamo_precompile(dynamo_service node/env/shard_env.h node/protocol/messages.h)
endif()

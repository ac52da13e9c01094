# One program for each layer, so that a change relinks one.
foreach(layer IN ITEMS base cli http kube tls users env adapter api node operator manifests tools)
  add_subdirectory(${layer})
endforeach()
dynamo_soak(thread core table protocol service)
dynamo_soak("." searches)

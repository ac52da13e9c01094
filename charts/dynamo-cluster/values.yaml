# Name of the cluster. Defaults to the release name.
name: ""
# Spec of the DynamoCluster, with the resource's own defaults. `kubectl explain dynamocluster.spec` lists the fields. The
# version defaults to the appVersion of this chart; set it if your images have other tags.
spec:
  replicas: 3

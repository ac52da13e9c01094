# Name of the cluster. Defaults to the release name.
name: ""
# Spec of the DynamoCluster. `kubectl explain dynamocluster.spec` lists the fields. The version defaults to the
# appVersion of this chart; set it if your images have other tags. Without version and image, config.dynamodb-port
# defaults to 8000; 0 switches the DynamoDB API off.
spec:
  replicas: 3
  # Nodes authenticate each other with certificates that the operator issues. Clients may use TLS or plaintext.
  tls:
    peers: OperatorManaged
    clients: Optional

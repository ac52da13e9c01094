apiVersion: v2
name: dynamo-cluster
description: A Dynamo cluster. Requires the Dynamo operator.
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.30.0-0"

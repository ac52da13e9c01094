apiVersion: v2
name: dynamo-operator
description: Kubernetes operator for Dynamo, a replicated, always writable key-value store.
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.30.0-0"
keywords: [database, key-value, dynamo]

# Image with the operator, the node and dynamoctl. Clusters without spec.image use the same
# repository, with spec.version as the tag; new ones without spec.version this tag.
image:
  repository: dynamo
  # Defaults to the appVersion of the chart.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The CustomResourceDefinition is shared by the whole Kubernetes cluster. Set this to false for
# every further release of this chart.
crd:
  install: true

# If true, the roles view, edit and admin of Kubernetes include the operator's kinds.
rbac:
  aggregate: true

replicas: 1
# If true, the operator manages DynamoClusters in all namespaces and gets a ClusterRole. If false,
# it manages only the namespace of the release and gets a Role. Only one release may manage a namespace.
clusterWide: false
workers: 4
logLevel: info

serviceAccount:
  name: ""
  annotations: {}
podAnnotations: {}
resources:
  requests: {cpu: 50m, memory: 64Mi, ephemeral-storage: 16Mi}
  limits: {memory: 256Mi, ephemeral-storage: 256Mi}
nodeSelector: {}
tolerations: []
affinity: {}
networkPolicy:
  enabled: true
# Resources for the Prometheus Operator: PodMonitors, alert rules (docs/monitoring.md), and
# dashboards as ConfigMaps for Grafana's sidecar. Each of the three adds a PodMonitor for the operator.
monitoring:
  podMonitors: false
  rules: false
  dashboards: false
  # Namespace of Prometheus, if it is not that of the operator. Its pods may reach the nodes' admin port, which has
  # the metrics.
  namespace: ""
  # Labels that your Prometheus selects PodMonitors and rules by.
  labels: {}
  dashboardLabels: {grafana_dashboard: "1"}
  interval: 30s

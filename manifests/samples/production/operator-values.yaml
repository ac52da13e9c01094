# Values of the chart dynamo-operator.
clusterWide: true
replicas: 2
monitoring:  # CHANGE: without the Prometheus Operator, delete this whole block. You then get no alerts.
  podMonitors: true
  rules: true
  dashboards: true
  labels: {release: prometheus}  # CHANGE to the labels by which your Prometheus selects PodMonitors and rules.

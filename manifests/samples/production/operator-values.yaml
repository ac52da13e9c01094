# Values of the chart dynamo-operator.
clusterWide: true
replicas: 2
# These need the Prometheus Operator.
monitoring:
  podMonitors: true
  rules: true
  dashboards: true
  labels: {release: prometheus}  # CHANGE to the labels by which your Prometheus selects PodMonitors and rules.

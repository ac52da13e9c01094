{{- $name := include "dynamo-operator.name" . }}
{{- with .Values.monitoring }}
{{- if .podMonitors }}
# Nodes of all clusters that the operator manages.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-nodes
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "dynamo-operator.labels" $ | nindent 4 }}{{ with .labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: dynamo, app.kubernetes.io/component: node}
  {{- if $.Values.clusterWide }}
  namespaceSelector: {any: true}
  {{- end }}
  podMetricsEndpoints:
    - port: admin
      path: /metrics
      interval: {{ .interval }}
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_instance], targetLabel: cluster}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-triggers
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "dynamo-operator.labels" $ | nindent 4 }}{{ with .labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: dynamo-trigger}
  {{- if $.Values.clusterWide }}
  namespaceSelector: {any: true}
  {{- end }}
  podMetricsEndpoints:
    - {port: metrics, path: /metrics, interval: {{ .interval }}}
{{- end }}
{{- if or .podMonitors .rules .dashboards }}
---
# honorLabels: the operator's metrics have the namespace label of the DynamoCluster.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "dynamo-operator.labels" $ | nindent 4 }}{{ with .labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "dynamo-operator.selector" $ | nindent 6 }}
  podMetricsEndpoints:
    - {port: http, path: /metrics, interval: {{ .interval }}, honorLabels: true}
{{- end }}
{{- if .rules }}
{{- range $part := list "nodes" "operator" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}-{{ $part }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "dynamo-operator.labels" $ | nindent 4 }}{{ with $.Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
{{- /* The leader of another release must not hide that this one has none. */}}
{{- $leader := "absent(leader_election_master_status{" }}
spec: {{- $.Files.Get (printf "monitoring/alerts-%s.yaml" $part) | replace $leader (printf "%snamespace=%q," $leader $.Release.Namespace) | nindent 2 }}
{{- end }}
{{- end }}
{{- if .dashboards }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboards
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "dynamo-operator.labels" $ | nindent 4 }}{{ with .dashboardLabels }}{{ toYaml . | nindent 4 }}{{ end }}
data:
  {{- range $part := list "nodes" "operator" }}
  dynamo-{{ $part }}.json: |- {{- $.Files.Get (printf "monitoring/dashboard-%s.json" $part) | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}

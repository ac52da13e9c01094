apiVersion: dynamo.internal/v1alpha1
kind: DynamoCluster
metadata:
  name: {{ .Values.name | default .Release.Name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    app.kubernetes.io/managed-by: {{ .Release.Service | quote }}
    helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
spec:
  {{- $spec := deepCopy .Values.spec }}
  {{- if not (hasKey $spec "version") }}{{ $_ := set $spec "version" .Chart.AppVersion }}{{ end }}
  {{- toYaml $spec | nindent 2 }}

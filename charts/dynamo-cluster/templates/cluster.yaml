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
  {{- /* The nodes of another version may not know the setting. */}}
  {{- $config := $spec.config | default dict }}
  {{- if and (not .Values.spec.version) (not $spec.image) (not (hasKey $config "dynamodb-port")) (ne (toString (get $config "redis-port")) "8000") }}
  {{- $_ := set $spec "config" (set $config "dynamodb-port" 8000) }}
  {{- end }}
  {{- toYaml $spec | nindent 2 }}

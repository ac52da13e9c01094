{{- define "dynamo-operator.name" -}}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) (contains .Chart.Name .Release.Name) }}
{{- /* The name of a Service has no dot, and begins with a letter. */}}
{{- regexReplaceAll "^([0-9])" (replace "." "-" $name) "r${1}" | trunc 50 | trimSuffix "-" }}
{{- end }}
{{- define "dynamo-operator.serviceAccount" -}}
{{- .Values.serviceAccount.name | default (include "dynamo-operator.name" .) }}
{{- end }}
{{- define "dynamo-operator.selector" -}}
app.kubernetes.io/name: dynamo-operator
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}
{{- define "dynamo-operator.labels" -}}
{{ include "dynamo-operator.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service | quote }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}
{{- define "dynamo-operator.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}
{{- /* OpenShift assigns each namespace its own range of user IDs and rejects pods that set another one. */}}
{{- define "dynamo-operator.podSecurity" -}}
runAsNonRoot: true
{{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
runAsUser: 65532
runAsGroup: 65532
{{- end }}
seccompProfile: {type: RuntimeDefault}
{{- end }}

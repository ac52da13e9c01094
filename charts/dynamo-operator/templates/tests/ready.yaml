# `helm test` checks that the operator is ready and serves its metrics.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "dynamo-operator.name" . }}-test
  namespace: {{ .Release.Namespace | quote }}
  labels:
    app.kubernetes.io/managed-by: {{ .Release.Service | quote }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    # The pod opens no port and runs for a few seconds.
    kube-score/ignore: pod-networkpolicy
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext: {{- include "dynamo-operator.podSecurity" . | nindent 4 }}
  {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" }}
  {{- with get $.Values $field }}
  {{ $field }}: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  containers:
    - name: test
      image: {{ include "dynamo-operator.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [/usr/local/bin/dynamo-operator, --check, "http://{{ include "dynamo-operator.name" . }}.{{ .Release.Namespace }}.svc:8080"]
      resources:
        requests: {cpu: 10m, memory: 32Mi, ephemeral-storage: 1Mi}
        limits: {memory: 64Mi, ephemeral-storage: 16Mi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}

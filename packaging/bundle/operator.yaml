{{- /* The operator for the Operator Lifecycle Manager. packaging/publish renders it as a part of the operator's chart,
from which it takes the deployment, the permissions and the resources. It adds examples.yaml, and image.yaml with the
digest and the architectures of the image. */}}
{{- $_ := set .Release "Service" "OLM" }}
{{- $deployment := include (print .Template.BasePath "/deployment.yaml") . | fromYaml }}
{{- $container := index $deployment.spec.template.spec.containers 0 }}
{{- $image := .Files.Get "image.yaml" | fromYaml }}
{{- $_ := set $container "image" (printf "%s@%s" .Values.image.repository $image.digest) }}
{{- $examples := list }}
{{- range splitList "\n---\n" (.Files.Get "examples.yaml") }}
{{- $examples = append $examples (fromYaml .) }}
{{- end }}
{{- /* Empty if all namespaces are managed. */}}
{{- $namespaces := dict "fieldRef" (dict "fieldPath" "metadata.annotations['olm.targetNamespaces']") }}
{{- $_ := set $container "env" (append $container.env (dict "name" "DYNAMO_OPERATOR_NAMESPACE" "valueFrom" $namespaces)) }}
{{- $rules := dict }}
{{- range splitList "\n---\n" (.Files.Get "rbac/roles.yaml") }}
{{- $role := fromYaml . }}
{{- $_ := set $rules $role.metadata.name $role.rules }}
{{- end }}
{{- $account := include "dynamo-operator.serviceAccount" . }}
apiVersion: operators.coreos.com/v1alpha1
kind: ClusterServiceVersion
metadata:
  name: dynamo-operator.v{{ .Chart.Version }}
  labels:
    operatorframework.io/os.linux: supported
    {{- range $image.architectures }}
    operatorframework.io/arch.{{ . }}: supported
    {{- end }}
  annotations:
    capabilities: Full Lifecycle
    categories: Database
    containerImage: {{ $container.image }}
    description: {{ .Chart.Description }}
    operatorframework.io/suggested-namespace: dynamo-system
    alm-examples: {{ toJson $examples | quote }}
spec:
  displayName: Dynamo
  description: |
    Runs clusters of Dynamo, a replicated key-value store that accepts writes while any two of its nodes are reachable. Riak's
    clients work unchanged. The operator forms the ring, restarts nodes without losing a quorum, moves data when the cluster
    grows or shrinks, and replaces lost volumes.
  version: {{ .Chart.Version }}
  maturity: alpha
  minKubeVersion: 1.30.0
  keywords: {{ toJson .Chart.Keywords }}
  provider: {name: Dynamo}
  {{- /* What a mirror needs. Nodes pull the same image by its tag, which is spec.version. */}}
  relatedImages:
    - {name: operator, image: {{ quote $container.image }}}
    - {name: node, image: {{ include "dynamo-operator.image" . | quote }}}
  installModes:
    - {type: OwnNamespace, supported: true}
    - {type: SingleNamespace, supported: true}
    - {type: MultiNamespace, supported: false}
    - {type: AllNamespaces, supported: true}
  customresourcedefinitions:
    owned:
      {{- range splitList "\n---\n" (include (print .Template.BasePath "/crd.yaml") .) }}
      {{- $definition := fromYaml . }}
      {{- range $definition.spec.versions }}
      - name: {{ $definition.metadata.name }}
        kind: {{ $definition.spec.names.kind }}
        version: {{ .name }}
        displayName: {{ $definition.spec.names.kind }}
        description: {{ .schema.openAPIV3Schema.description | quote }}
      {{- end }}
      {{- end }}
  install:
    strategy: deployment
    spec:
      permissions:
        - serviceAccountName: {{ $account }}
          rules: {{- concat (get $rules "dynamo-operator") (get $rules "dynamo-operator-leader") | toYaml | nindent 12 }}
      clusterPermissions:
        - serviceAccountName: {{ $account }}
          rules: {{- get $rules "dynamo-operator-machines" | toYaml | nindent 12 }}
      deployments:
        - name: {{ $deployment.metadata.name }}
          label: {{- toYaml $deployment.metadata.labels | nindent 12 }}
          spec: {{- toYaml $deployment.spec | nindent 12 }}

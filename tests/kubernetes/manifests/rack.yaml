# One rack of a cluster without the operator. The test fills in {rack} and {zone}.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: plain-{rack}, labels: {app: plain}}
spec:
  serviceName: plain-nodes
  replicas: 1
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: plain, rack: {rack}}}
  template:
    metadata: {labels: {app: plain, rack: {rack}}}
    spec:
      nodeSelector: {topology.kubernetes.io/zone: {zone}}
      # The node would read the variables of Services (DYNAMO_HTTP_PORT=tcp://...) as settings.
      enableServiceLinks: false
      serviceAccountName: plain-nodes
      terminationGracePeriodSeconds: 60
      securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: dynamo
        image: localhost/dynamo:test
        imagePullPolicy: Never
        env:
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: DYNAMO_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: DYNAMO_ADVERTISE_ADDRESS, value: $(POD_IP)}
        - {name: DYNAMO_LISTEN_ADDRESS, value: 0.0.0.0}
        - {name: DYNAMO_INSECURE, value: "true"}
        - {name: DYNAMO_DATA_DIR, value: /var/lib/dynamo}
        - {name: DYNAMO_ZONE, value: {zone}}
        - {name: DYNAMO_SEEDS_KUBERNETES, value: plain-nodes}
        ports:
        - {name: http, containerPort: 8098}
        - {name: pb, containerPort: 8087}
        - {name: peer, containerPort: 8099}
        - {name: admin, containerPort: 8091}
        # Endpoints are updated before the pod stops accepting connections.
        lifecycle: {preStop: {sleep: {seconds: 3}}}
        startupProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 1, failureThreshold: 120}
        livenessProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 10, failureThreshold: 6}
        readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 1}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {cpu: "1", memory: 512Mi}}
        volumeMounts: [{name: data, mountPath: /var/lib/dynamo}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}

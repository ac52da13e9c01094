# A trigger posts the changes of the table of job.yaml to a receiver, which prints them.
#
#   kubectl apply --filename examples/orders/trigger.yaml
#   kubectl wait --for=condition=Ready dynamotrigger/mail --timeout=2m && kubectl logs deployment/mail
apiVersion: dynamo.internal/v1alpha1
kind: DynamoTrigger
metadata: {name: mail}
spec: {cluster: demo, table: orders, url: "http://mail:8080/", startingPosition: TRIM_HORIZON}
---
apiVersion: v1
kind: Service
metadata: {name: mail}
spec:
  selector: {app: mail}
  ports: [{port: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: mail}
spec:
  selector: {matchLabels: {app: mail}}
  template:
    metadata:
      labels: {app: mail}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: mail
          image: python:3-slim
          imagePullPolicy: IfNotPresent
          command:
            - python3
            - -c
            - |
              import http.server, json

              class Handler(http.server.BaseHTTPRequestHandler):
                  def do_POST(self):
                      event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                      for record in event["Records"]:
                          print(record["eventName"], record["dynamodb"]["Keys"], flush=True)
                      self.send_response(204)
                      self.end_headers()

              http.server.HTTPServer(("", 8080), Handler).serve_forever()
          resources:
            requests: {cpu: 50m, memory: 32Mi}
            limits: {memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}

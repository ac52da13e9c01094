# The pod of a user: an unchanged Riak client and the load generator of the tests.
apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  nodeSelector: {kubernetes.io/hostname: n1}
  terminationGracePeriodSeconds: 0
  containers:
  - name: app
    image: localhost/app:1
    imagePullPolicy: Never
    command: [sleep, infinity]
    volumeMounts: [{name: programs, mountPath: /programs}, {name: binding, mountPath: /binding}]
  volumes:
  - {name: programs, configMap: {name: app}}
  - {name: binding, secret: {secretName: demo-binding, optional: true}}

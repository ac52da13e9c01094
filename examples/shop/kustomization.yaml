# A shop that runs in the namespace "shop-demo", and keeps its orders in the cluster "demo" of the namespace "dynamo-demo".
#
#   kubectl apply --kustomize examples/shop
#   kubectl wait --namespace shop-demo --for=condition=Available deployment/shop --timeout=5m
#   kubectl logs --namespace shop-demo deployment/shop
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [store.yaml, app.yaml]
configMapGenerator:
  - {name: program, namespace: shop-demo, files: [shop.py]}

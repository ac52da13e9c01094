# docs/production.md says how to apply this folder.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop
# Without namespace.yaml, because deleting the namespace would delete the volumes.
resources: [cluster.yaml, backups.yaml, app.yaml]
configMapGenerator:
  - {name: orders, files: [app.py]}

# docs/production.md says how to apply this folder.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop
resources: [namespace.yaml, cluster.yaml, backups.yaml, app.yaml]
configMapGenerator:
  - {name: orders, files: [app.py]}

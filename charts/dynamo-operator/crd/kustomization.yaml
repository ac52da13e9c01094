apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [dynamoclusters.yaml, dynamobackups.yaml, dynamobackupschedules.yaml, dynamorestores.yaml,
            dynamousers.yaml, dynamobuckettypes.yaml, dynamotables.yaml, dynamotriggers.yaml]

# Health checks for Argo CD, as a patch of its ConfigMap:
#   kubectl patch configmap argocd-cm --namespace argocd --type=merge --patch-file argocd-health.yaml
data:
  resource.customizations.health.dynamo.internal_DynamoCluster: &health |
    local status = obj.status or {}
    if status.observedGeneration == nil or status.observedGeneration ~= obj.metadata.generation then
      return {status = "Progressing", message = "Waiting for the operator"}
    end
    local ready, holds = {}, {}
    for _, condition in ipairs(status.conditions or {}) do
      if condition.type == "Ready" then ready = condition end
      local current = (condition.observedGeneration or obj.metadata.generation) == obj.metadata.generation
      if condition.status == "True" and current then holds[condition.type] = condition end
    end
    local function health(word, condition)
      return {status = word, message = condition.message or ""}
    end

    local failed = holds.Degraded or holds.Stalled
    if failed then return health("Degraded", failed) end
    local stopped = {Suspended = true, ClusterPaused = true, NotChecked = true, Hibernated = true}
    if holds.Paused or holds.Hibernated or stopped[ready.reason] then return health("Suspended", ready) end
    if holds.Ready then return health("Healthy", ready) end
    -- Clusters and jobs report above that they need a person. The other kinds tell it by their reason.
    local reports = {DynamoCluster = true, DynamoBackup = true, DynamoRestore = true}
    local passes = {ClusterMissing = true, ClusterUnavailable = true, Creating = true, NodeDown = true, ReplicasChanging = true,
                    NodesPending = true, NodesBusy = true, ClusterRestoring = true, Starting = true, Updating = true, Deleting = true}
    if ready.status == "False" and not reports[obj.kind] and not passes[ready.reason] then
      return health("Degraded", ready)
    end
    return health("Progressing", ready)
  resource.customizations.health.dynamo.internal_DynamoBackup: *health
  resource.customizations.health.dynamo.internal_DynamoBackupSchedule: *health
  resource.customizations.health.dynamo.internal_DynamoBucketType: *health
  resource.customizations.health.dynamo.internal_DynamoRestore: *health
  resource.customizations.health.dynamo.internal_DynamoTable: *health
  resource.customizations.health.dynamo.internal_DynamoTrigger: *health
  resource.customizations.health.dynamo.internal_DynamoUser: *health

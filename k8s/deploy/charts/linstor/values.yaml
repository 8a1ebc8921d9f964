# The values of version 1 of LINSTOR's operator. values.schema.json lists all of them. Those that Holdfast cannot
# apply are in unsupported.yaml; they are rejected, or reported in the notes of the release.
operator:
  # Also: replicas, affinity, tolerations, resources, customLabels, customAnnotations, podsecuritycontext.
  controller:
    # Also: replicas, affinity, tolerations, resources, additionalEnv, sidecars, extraVolumes, customLabels,
    # customAnnotations.
    enabled: true
    luksSecret: ""
    # A PostgreSQL, MariaDB or etcd server instead of Kubernetes objects. A change does not move the data.
    # Also: dbCertSecret, dbUseClientCert.
    dbConnectionURL: ""
    additionalProperties: {}
  satelliteSet:
    # Also: resources, additionalEnv, sidecars, extraVolumes, customLabels, customAnnotations.
    # The affinity and the tolerations select the storage nodes, for all components that run on every node.
    affinity: {}
    tolerations: []
    kernelModuleInjectionMode: ""
    kernelModuleInjectionImage: ""
    storagePools: {} # lvmPools, lvmThinPools, zfsPools
controllerEndpoint: ""
# helm or cert-manager secures the API with generated certificates.
linstorHttpsMethod: manual
stork:
  # Installs Holdfast's scheduler, for pods with schedulerName: stork.
  # Also: schedulerImage, schedulerResources, storkResources, podsecuritycontext.
  enabled: false
priorityClassName: ""
# The name of an existing pull secret.
drbdRepoCred: ""
csi:
  # Also: resources, customLabels, customAnnotations, and nodeAffinity, nodeTolerations, nodeSidecars and
  # nodeExtraVolumes, with their counterparts for the controller.
  enabled: true
  controllerReplicas: 1
  kubeletPath: /var/lib/kubelet
haController:
  # Also: affinity, tolerations, resources, customLabels, customAnnotations.
  enabled: true
# Values of the chart linstor-operator, such as image.registry.
linstor-operator: {}

# The values that have an effect. etcd, stork, images and the number of HA controllers are not needed any more.
operator:
  controller:
    enabled: true
    luksSecret: ""
    additionalProperties: {}
  satelliteSet:
    kernelModuleInjectionMode: ""
    kernelModuleInjectionImage: ""
    storagePools: {} # lvmPools, lvmThinPools, zfsPools
controllerEndpoint: ""
csi:
  controllerReplicas: 1
haController:
  enabled: true
# Values of the chart linstor-operator, such as image.registry.
linstor-operator: {}

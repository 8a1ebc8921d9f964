# Only these values have an effect. The values for etcd, stork, images and the number of HA controllers are obsolete.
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

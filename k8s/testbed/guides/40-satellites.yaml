# Pools on disks that do not exist here (replicated.yaml covers existing disks), and the settings of the module loader.
# see: get linstorsatellite n3 -o jsonpath={.status.conditions} => /dev/nvme2n1
# see: get daemonset -n linbit-sds linstor-satellite.n1 -o yaml => image: quay.io/piraeusdatastore/drbd9-
# see: get daemonset -n linbit-sds linstor-satellite.n2 -o jsonpath={.spec.template.spec.initContainers} => ^$
# see: get daemonset -n linbit-sds linstor-satellite.n3 -o yaml => value: deps_only
# see: get daemonset -n linbit-sds linstor-satellite.n3 -o yaml => hostNetwork: true
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: storage-pool-lvm}
spec:
  storagePools:
  - name: lvm-thin
    lvmThinPool: {volumeGroup: drbdpool, thinPool: thinpool}
    source: {hostDevices: [/dev/nvme2n1]}
  - name: ext-meta-pool
    lvmThinPool: {volumeGroup: metapool, thinPool: thinpool}
    source: {hostDevices: [/dev/nvme1n1]}
---
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: compile-drbd-module-loader}
spec:
  patches:
  - target: {kind: Pod, name: satellite}
    patch: |
      apiVersion: v1
      kind: Pod
      metadata:
        name: satellite
      spec:
        initContainers:
        - name: drbd-module-loader
          env:
          - name: LB_HOW
            value: compile
---
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: no-loader}
spec:
  nodeSelector: {kubernetes.io/hostname: n2}
  patches:
  - target: {kind: Pod, name: satellite}
    patch: '{apiVersion: v1, kind: Pod, metadata: {name: satellite}, spec: {initContainers: [{name: drbd-module-loader, $patch: delete}]}}'
---
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: no-drbd-module-loader}
spec:
  nodeSelector: {kubernetes.io/hostname: n3}
  patches:
  - target: {kind: Pod, name: satellite}
    patch: '{apiVersion: v1, kind: Pod, metadata: {name: satellite}, spec: {initContainers: [{name: drbd-module-loader, env: [{name: LB_HOW, value: deps_only}]}]}}'
---
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: host-network}
spec:
  patches:
  - target: {kind: Pod, name: satellite}
    patch: '{apiVersion: v1, kind: Pod, metadata: {name: satellite}, spec: {hostNetwork: true}}'

# Properties of the controller, of node connections, of a node and of a pool.
# do: label node n1 n2 topology.kubernetes.io/region=east
# do: label node n3 topology.kubernetes.io/region=west under-maintenance=yes
# see: exec -n linbit-sds deploy/linstor-controller -- linstor controller list-properties => DrbdOptions/Net/tls.*yes
# see: exec -n linbit-sds deploy/linstor-controller -- linstor node-connection list-properties n1 n3 => DrbdOptions/Net/protocol.* A
# see: exec -n linbit-sds deploy/linstor-controller -- linstor node list-properties n3 => AutoEvictAllowEviction.*false
# see: exec -n linbit-sds deploy/linstor-controller -- linstor storage-pool list-properties n1 pool1 => MaxOversubscriptionRatio.* 1
apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata: {name: linstorcluster}
spec:
  linstorPassphraseSecret: linstor-passphrase
  properties: [{name: DrbdOptions/Net/tls, value: "yes"}]
---
apiVersion: piraeus.io/v1
kind: LinstorNodeConnection
metadata: {name: cross-region}
spec:
  selector: [{matchLabels: [{key: topology.kubernetes.io/region, op: NotSame}]}]
  properties: [{name: DrbdOptions/Net/protocol, value: A}]
---
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: nodes-under-maintenance}
spec:
  nodeSelector: {under-maintenance: "yes"}
  properties: [{name: DrbdOptions/AutoEvictAllowEviction, value: "false"}]
---
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: storage-pool-ratio}
spec:
  storagePools:
  - name: pool1
    fileThinPool: {directory: /var/lib/linstor-pools/pool1}
    properties: [{name: MaxOversubscriptionRatio, value: "1"}]

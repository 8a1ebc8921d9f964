apiVersion: v1
kind: Secret
metadata: {name: linstor-passphrase, namespace: linbit-sds}
immutable: true
stringData: {MASTER_PASSPHRASE: only-for-tests}
---
apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata: {name: linstorcluster}
spec: {linstorPassphraseSecret: linstor-passphrase}
---
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: storage-pool}
spec:
  deletionPolicy: Evacuate
  storagePools:
  - name: pool1
    fileThinPool: {directory: /var/lib/linstor-pools/pool1}
  podTemplate:
    spec:
      containers:
      - {name: linstor-satellite, volumeMounts: [{name: hooks, mountPath: /etc/holdfast/snapshot-hooks}]}
      volumes:
      - {name: hooks, hostPath: {path: /var/lib/linstor.d/hooks, type: DirectoryOrCreate}}

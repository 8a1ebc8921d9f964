apiVersion: apps/v1
kind: Deployment
metadata:
  name: linstor-csi-controller
  labels:
    app.kubernetes.io/component: linstor-csi-controller
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: linstor-csi-controller
  template:
    metadata:
      labels:
        app.kubernetes.io/component: linstor-csi-controller
    spec:
      enableServiceLinks: false
      priorityClassName: system-cluster-critical
      serviceAccountName: linstor-csi-controller
      containers:
      - name: linstor-csi
        image: holdfast-csi:dev
        args:
        - --csi-endpoint=unix:///csi/csi.sock
        - --bearer-token=/etc/linstor/token
        - --property-namespace=Aux/topology
        - --label-by-storage-pool=false
        - --enable-consistency-groups
        env:
        - name: LS_CONTROLLERS
          value: http://linstor-controller:3370
        resources:
          requests: {cpu: 10m, memory: 32Mi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: socket-dir, mountPath: /csi}
        - {name: token, mountPath: /etc/linstor, readOnly: true}
      - name: csi-provisioner
        image: registry.k8s.io/sig-storage/csi-provisioner:v6.4.1
        args:
        - --csi-address=/csi/csi.sock
        - --timeout=1m
        - --worker-threads=10
        - --retry-interval-max=30s
        - --kube-api-qps=50
        - --kube-api-burst=100
        - --default-fstype=ext4
        - --extra-create-metadata
        - --feature-gates=Topology=true
        - --enable-capacity
        - --capacity-ownerref-level=2
        - --leader-election
        env:
        - name: NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: socket-dir, mountPath: /csi}
      - name: csi-attacher
        image: registry.k8s.io/sig-storage/csi-attacher:v4.13.1
        args: [--csi-address=/csi/csi.sock, --timeout=1m, --worker-threads=10, --retry-interval-max=30s, --leader-election]
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: socket-dir, mountPath: /csi}
      - name: csi-resizer
        image: registry.k8s.io/sig-storage/csi-resizer:v2.3.1
        args: [--csi-address=/csi/csi.sock, --timeout=1m, --workers=10, --handle-volume-inuse-error=false, --leader-election]
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: socket-dir, mountPath: /csi}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        fsGroup: 65534
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app.kubernetes.io/component: linstor-csi-controller}}
      tolerations:
      - {key: drbd.linbit.com/lost-quorum, effect: NoSchedule}
      - {key: drbd.linbit.com/force-io-error, effect: NoSchedule}
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      volumes:
      - name: socket-dir
        emptyDir: {}
      - name: token
        secret: {secretName: linstor-api-token, defaultMode: 0440}
---
# A drain evicts the leader and its standby one at a time. A single replica never blocks a drain.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: linstor-csi-controller
  labels:
    app.kubernetes.io/component: linstor-csi-controller
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/component: linstor-csi-controller

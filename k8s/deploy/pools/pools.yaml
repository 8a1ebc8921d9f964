apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: linstor-pools
  labels:
    app.kubernetes.io/component: linstor-pools
spec:
  selector:
    matchLabels:
      app.kubernetes.io/component: linstor-pools
  template:
    metadata:
      labels:
        app.kubernetes.io/component: linstor-pools
    spec:
      enableServiceLinks: false
      serviceAccountName: linstor-pools
      # The operator decides which nodes have satellites, and labels them.
      nodeSelector: {holdfast.storage/satellite: "true"}
      tolerations: [{operator: Exists}]
      containers:
      - name: linstor-pools
        image: holdfast-pools:dev
        args: [--bearer-token=/etc/linstor/token]
        env:
        - name: LS_CONTROLLERS
          value: http://linstor-controller:3370
        - name: NODE_NAME
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
        - name: GOMEMLIMIT
          value: 32MiB
        resources:
          requests: {cpu: 5m, memory: 24Mi}
        # LVM needs to read the disks.
        securityContext:
          privileged: true
        volumeMounts:
        - {name: dev, mountPath: /dev}
        - {name: udev, mountPath: /run/udev, readOnly: true}
        - {name: run-lock-lvm, mountPath: /run/lock/lvm}
        - {name: token, mountPath: /etc/linstor, readOnly: true}
      volumes:
      - name: dev
        hostPath: {path: /dev}
      - name: udev
        hostPath: {path: /run/udev, type: DirectoryOrCreate}
      # LVM commands in the pod and on the host must share their locks.
      - name: run-lock-lvm
        hostPath: {path: /run/lock/lvm, type: DirectoryOrCreate}
      - name: token
        secret: {secretName: linstor-pools-token, defaultMode: 0400}

apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: linstor-satellite
  labels:
    app.kubernetes.io/component: linstor-satellite
spec:
  selector:
    matchLabels:
      app.kubernetes.io/component: linstor-satellite
  template:
    metadata:
      annotations:
        kubectl.kubernetes.io/default-container: linstor-satellite
      labels:
        app.kubernetes.io/component: linstor-satellite
    spec:
      enableServiceLinks: false
      serviceAccountName: linstor-node
      priorityClassName: system-node-critical
      # With the host network, replication continues while the pod is replaced, and addresses do not change.
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      initContainers:
      # Modules that the host does not have are skipped. The satellite reports which features are missing.
      - name: drbd-module-loader
        image: holdfast-satellite:dev
        # The operator recognizes this command by its last argument, and drops it if a patch sets another loader image.
        command:
        - sh
        - -c
        - |
          modprobe -aq libcrc32c loop dm_thin_pool dm_snapshot dm_crypt dm_writecache dm_cache
          [ "$LB_HOW" = deps_only ] || modprobe -a drbd drbd_transport_tcp ||
            echo "DRBD 9 is not installed on the host, and this image cannot compile it. Install the module, or set LB_HOW=compile for the container drbd-module-loader."
          # The kernel runs its helper on the host, where drbdadm does not know the pod's resources and would fail every resync.
          helper=/sys/module/drbd/parameters/usermode_helper
          [ ! -e $helper ] || printf disabled >$helper
        - holdfast-module-loader
        env:
        - {name: LB_DRBD_MIN_LOADED_VERSION, value: "9"}
        securityContext:
          privileged: true
        volumeMounts:
        - {name: lib-modules, mountPath: /lib/modules, readOnly: true}
      containers:
      - name: linstor-satellite
        image: holdfast-satellite:dev
        env:
        - name: HOLDFAST_SATELLITE_NODE_NAME
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
        # Any pod can reach the satellite's port. The satellite starts only with its cluster's fingerprint, so no other cluster can claim it.
        - name: HOLDFAST_NETCOM_CLUSTER
          valueFrom: {configMapKeyRef: {name: linstor-cluster, key: fingerprint}}
        - name: HOLDFAST_NETCOM_CLAIM_TIME
          value: 0s
        - name: HOLDFAST_SATELLITE_STATE_DIRECTORY
          value: /var/lib/linstor.d/holdfast-satellite
        - name: HOLDFAST_LOGGING_DIRECTORY
          value: /var/lib/linstor.d/log
        ports:
        - name: linstor
          containerPort: 3366
        - name: prometheus
          containerPort: 9942
        readinessProbe:
          tcpSocket: {port: linstor}
          periodSeconds: 10
        resources:
          requests: {cpu: 20m, memory: 64Mi}
        securityContext:
          privileged: true
        volumeMounts:
        - {name: dev, mountPath: /dev}
        - {name: reactor-config, mountPath: /etc/drbd-reactor.d, readOnly: true}
        - {name: run-udev, mountPath: /run/udev}
        - {name: lib-modules, mountPath: /lib/modules, readOnly: true}
        - {name: run-lock-lvm, mountPath: /run/lock/lvm}
        - {name: etc-lvm-archive, mountPath: /etc/lvm/archive}
        - {name: etc-lvm-backup, mountPath: /etc/lvm/backup}
        - {name: var-lib-linstor-d, mountPath: /var/lib/linstor.d}
        - {name: var-lib-drbd, mountPath: /var/lib/drbd}
        - {name: pools, mountPath: /var/lib/linstor-pools, mountPropagation: HostToContainer}
      tolerations:
      - {key: drbd.linbit.com/lost-quorum, effect: NoSchedule}
      - {key: drbd.linbit.com/force-io-error, effect: NoSchedule}
      volumes:
      - name: dev
        hostPath: {path: /dev}
      - name: run-udev
        hostPath: {path: /run/udev, type: DirectoryOrCreate}
      - name: lib-modules
        hostPath: {path: /lib/modules, type: DirectoryOrCreate}
      # LVM commands in the pod and on the host must share their locks.
      - name: run-lock-lvm
        hostPath: {path: /run/lock/lvm, type: DirectoryOrCreate}
      - name: etc-lvm-archive
        hostPath: {path: /etc/lvm/archive, type: DirectoryOrCreate}
      - name: etc-lvm-backup
        hostPath: {path: /etc/lvm/backup, type: DirectoryOrCreate}
      # Holds the node's identity, without which the controller would not recognize the node after a restart.
      - name: var-lib-linstor-d
        hostPath: {path: /var/lib/linstor.d, type: DirectoryOrCreate}
      - name: var-lib-drbd
        hostPath: {path: /var/lib/drbd, type: DirectoryOrCreate}
      - name: pools
        hostPath: {path: /var/lib/linstor-pools, type: DirectoryOrCreate}
      - name: reactor-config
        configMap: {name: reactor-config, optional: true}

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
      labels:
        app.kubernetes.io/component: linstor-satellite
    spec:
      enableServiceLinks: false
      serviceAccountName: linstor-node
      priorityClassName: system-node-critical
      # Replication goes on while the pod is replaced, and addresses stay.
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      initContainers:
      # Modules that the host has not got are left out: the satellite says what it lacks.
      - name: drbd-module-loader
        image: holdfast-satellite:dev
        # The operator drops this command, by its last word, when a patch names the image of a different loader.
        command:
        - sh
        - -c
        - |
          modprobe -aq libcrc32c loop dm_thin_pool dm_snapshot dm_crypt dm_writecache dm_cache
          [ "$LB_HOW" = deps_only ] || modprobe -a drbd drbd_transport_tcp ||
            echo "The host has no DRBD 9, and this image compiles none. Install the module, or set LB_HOW=compile for the container drbd-module-loader."
          # The kernel runs its helper on the host. A drbdadm there does not know the pod's resources, and fails every resync.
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
        # Pods reach the satellite's port. It starts when it knows its cluster, and no other can claim it.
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
      # LVM commands in the pod and on the host must exclude each other.
      - name: run-lock-lvm
        hostPath: {path: /run/lock/lvm, type: DirectoryOrCreate}
      - name: etc-lvm-archive
        hostPath: {path: /etc/lvm/archive, type: DirectoryOrCreate}
      - name: etc-lvm-backup
        hostPath: {path: /etc/lvm/backup, type: DirectoryOrCreate}
      # The node's identity: without it the controller would not know the machine again.
      - name: var-lib-linstor-d
        hostPath: {path: /var/lib/linstor.d, type: DirectoryOrCreate}
      - name: var-lib-drbd
        hostPath: {path: /var/lib/drbd, type: DirectoryOrCreate}
      - name: pools
        hostPath: {path: /var/lib/linstor-pools, type: DirectoryOrCreate}
      - name: reactor-config
        configMap: {name: reactor-config, optional: true}

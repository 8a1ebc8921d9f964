# Resumes I/O, thaws file systems and runs post hooks if the satellite is killed during a snapshot.
# It is not a container of the satellite's pod, because a pod can be killed as a whole.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: linstor-watchdog
  labels:
    app.kubernetes.io/component: linstor-watchdog
spec:
  selector:
    matchLabels:
      app.kubernetes.io/component: linstor-watchdog
  template:
    metadata:
      labels:
        app.kubernetes.io/component: linstor-watchdog
    spec:
      enableServiceLinks: false
      serviceAccountName: linstor-node
      priorityClassName: system-node-critical
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      containers:
      - name: watchdog
        image: holdfast-satellite:dev
        args: [watchdog]
        env:
        - name: HOLDFAST_SATELLITE_STATE_DIRECTORY
          value: /var/lib/linstor.d/holdfast-satellite
        resources:
          requests: {cpu: 10m, memory: 16Mi}
        securityContext:
          privileged: true
        volumeMounts:
        - {name: dev, mountPath: /dev}
        - {name: var-lib-linstor-d, mountPath: /var/lib/linstor.d}
      tolerations:
      - {key: drbd.linbit.com/lost-quorum, effect: NoSchedule}
      - {key: drbd.linbit.com/force-io-error, effect: NoSchedule}
      volumes:
      - name: dev
        hostPath: {path: /dev}
      - name: var-lib-linstor-d
        hostPath: {path: /var/lib/linstor.d, type: DirectoryOrCreate}

# Template for the pods that export shared volumes. For each volume, the operator creates a Deployment
# and a claim from it; this object itself is never created. Its kind and name are those that existing
# patches refer to.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: linstor-csi-nfs-server
  labels:
    app.kubernetes.io/component: linstor-csi-nfs-server
spec:
  selector:
    matchLabels:
      app.kubernetes.io/component: linstor-csi-nfs-server
  template:
    metadata:
      labels:
        app.kubernetes.io/component: linstor-csi-nfs-server
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      serviceAccountName: linstor-node
      priorityClassName: system-cluster-critical
      terminationGracePeriodSeconds: 10
      containers:
      - name: nfs-server
        image: holdfast-nfs:dev
        ports:
        - {name: nfs, containerPort: 12049}
        readinessProbe:
          tcpSocket: {port: nfs}
          periodSeconds: 5
        livenessProbe:
          tcpSocket: {port: nfs}
          periodSeconds: 20
        resources:
          requests: {cpu: 10m, memory: 32Mi}
        securityContext:
          allowPrivilegeEscalation: false
          # The server impersonates the users of its clients, and opens files by their NFS handles.
          capabilities:
            drop: [ALL]
            add: [CHOWN, DAC_OVERRIDE, DAC_READ_SEARCH, FOWNER, FSETID, SETGID, SETUID, MKNOD]
          # The default profiles of some runtimes forbid the system calls for file handles.
          seccompProfile: {type: Unconfined}
        volumeMounts:
        - {name: run, mountPath: /run}
      tolerations:
      - {key: drbd.linbit.com/lost-quorum, effect: NoSchedule}
      - {key: drbd.linbit.com/force-io-error, effect: NoSchedule}
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      volumes:
      - name: run
        emptyDir: {}

apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: linstor-csi-node
  labels:
    app.kubernetes.io/component: linstor-csi-node
spec:
  selector:
    matchLabels:
      app.kubernetes.io/component: linstor-csi-node
  template:
    metadata:
      labels:
        app.kubernetes.io/component: linstor-csi-node
    spec:
      enableServiceLinks: false
      # NFS mounts use the host network, so they keep working when this pod is replaced.
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      serviceAccountName: linstor-node
      priorityClassName: system-node-critical
      containers:
      - name: linstor-csi
        image: holdfast-csi:dev
        args:
        - --csi-endpoint=unix:///csi/csi.sock
        - --node=$(NODE)
        - --bearer-token=/etc/linstor/token
        - --property-namespace=Aux/topology
        - --label-by-storage-pool=false
        - --registration-dir=/registration
        env:
        - name: LS_CONTROLLERS
          value: http://linstor-controller:3370
        - name: NODE
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
        resources:
          requests: {cpu: 10m, memory: 32Mi}
        securityContext:
          privileged: true
        volumeMounts:
        - {name: plugin-dir, mountPath: /csi}
        - {name: registration-dir, mountPath: /registration}
        - {name: publish-dir, mountPath: /var/lib/kubelet, mountPropagation: Bidirectional}
        - {name: device-dir, mountPath: /dev}
        - {name: token, mountPath: /etc/linstor, readOnly: true}
      tolerations:
      - {key: drbd.linbit.com/lost-quorum, effect: NoSchedule}
      - {key: drbd.linbit.com/force-io-error, effect: NoSchedule}
      volumes:
      - name: plugin-dir
        hostPath: {path: /var/lib/kubelet/plugins/linstor.csi.linbit.com, type: DirectoryOrCreate}
      - name: registration-dir
        hostPath: {path: /var/lib/kubelet/plugins_registry, type: DirectoryOrCreate}
      - name: publish-dir
        hostPath: {path: /var/lib/kubelet, type: Directory}
      - name: device-dir
        hostPath: {path: /dev}
      - name: token
        secret: {secretName: linstor-api-token, defaultMode: 0400}

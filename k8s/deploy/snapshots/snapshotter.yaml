apiVersion: apps/v1
kind: Deployment
metadata:
  name: linstor-csi-controller
  namespace: holdfast
spec:
  template:
    spec:
      containers:
      - name: csi-snapshotter
        image: registry.k8s.io/sig-storage/csi-snapshotter:v8.7.1
        args: [--csi-address=/csi/csi.sock, --timeout=1m, --worker-threads=10, --retry-interval-max=30s, --leader-election]
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: socket-dir, mountPath: /csi}

apiVersion: v1
kind: Service
metadata:
  name: linstor-scheduler-extender
  labels:
    app.kubernetes.io/component: linstor-scheduler
spec:
  selector:
    app.kubernetes.io/component: linstor-scheduler
  ports:
  - name: extender
    port: 8099
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: linstor-scheduler
  labels:
    app.kubernetes.io/component: linstor-scheduler
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/component: linstor-scheduler
  template:
    metadata:
      labels:
        app.kubernetes.io/component: linstor-scheduler
    spec:
      enableServiceLinks: false
      priorityClassName: system-cluster-critical
      serviceAccountName: linstor-scheduler
      containers:
      - name: extender
        image: holdfast-scheduler:dev
        args: [--bearer-token=/etc/linstor/token]
        env:
        - name: LS_CONTROLLERS
          value: http://linstor-controller:3370
        - name: GOMEMLIMIT
          value: 32MiB
        livenessProbe:
          httpGet: {path: /healthz, port: 8099}
          periodSeconds: 30
        resources:
          requests: {cpu: 5m, memory: 24Mi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: token, mountPath: /etc/linstor, readOnly: true}
      - name: kube-scheduler
        image: registry.k8s.io/kube-scheduler
        command: [kube-scheduler, --config=/etc/kubernetes/scheduler.yaml]
        # The webhook assigns pods only while this container can schedule them.
        readinessProbe:
          httpGet: {path: /healthz, port: 10259, scheme: HTTPS}
          periodSeconds: 5
        livenessProbe:
          httpGet: {path: /healthz, port: 10259, scheme: HTTPS}
          periodSeconds: 30
        resources:
          requests: {cpu: 20m, memory: 64Mi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: config, mountPath: /etc/kubernetes, readOnly: true}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        fsGroup: 65534
        seccompProfile: {type: RuntimeDefault}
      tolerations:
      - {key: drbd.linbit.com/lost-quorum, effect: NoSchedule}
      - {key: drbd.linbit.com/force-io-error, effect: NoSchedule}
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      volumes:
      - name: token
        secret: {secretName: linstor-node-token, defaultMode: 0440}
      - name: config
        configMap: {name: linstor-scheduler}

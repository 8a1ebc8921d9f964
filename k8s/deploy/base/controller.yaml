apiVersion: v1
kind: Service
metadata:
  name: linstor-controller
  labels:
    app.kubernetes.io/component: linstor-controller
spec:
  selector:
    app.kubernetes.io/component: linstor-controller
  ports:
  - name: api
    port: 3370
  - name: secure-api
    port: 3371
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: linstor-controller
  labels:
    app.kubernetes.io/component: linstor-controller
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/component: linstor-controller
  template:
    metadata:
      labels:
        app.kubernetes.io/component: linstor-controller
    spec:
      enableServiceLinks: false
      priorityClassName: system-cluster-critical
      serviceAccountName: linstor-controller
      # With apiTLS, commands in the pod must use the name in the certificate, and not every network lets a pod reach itself through its Service.
      hostAliases: [{ip: 127.0.0.1, hostnames: [linstor-controller]}]
      containers:
      - name: linstor-controller
        image: holdfast-controller:dev
        env:
        # The database is stored in Kubernetes objects, so that the controller can run on any node.
        - name: HOLDFAST_DB_CONNECTION_URL
          value: k8s
        # The pod's local directory does not outlive the pod. Backups are kept for three days.
        - name: HOLDFAST_DB_BACKUP_TO_KUBERNETES
          value: "true"
        - name: HOLDFAST_DB_BACKUP_INTERVAL
          value: 6h
        - name: HOLDFAST_DB_BACKUP_KEEP
          value: "12"
        - name: HOLDFAST_LOGGING_DIRECTORY
          value: /var/lib/holdfast/log
        # Set explicitly, because with a database server the default would allow unauthenticated access.
        - name: HOLDFAST_ACCESS_MODE
          value: token
        ports:
        - name: api
          containerPort: 3370
        startupProbe:
          httpGet: {path: /health, port: api}
          periodSeconds: 1
          failureThreshold: 120
        livenessProbe:
          httpGet: {path: /health, port: api}
          periodSeconds: 10
          failureThreshold: 6
        readinessProbe:
          httpGet: {path: /health, port: api}
          periodSeconds: 5
        resources:
          requests: {cpu: 20m, memory: 64Mi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
          seccompProfile: {type: RuntimeDefault}
        volumeMounts:
        - {name: database, mountPath: /var/lib/holdfast}
        - {name: token, mountPath: /var/lib/holdfast-controller, readOnly: true}
        - {name: tmp, mountPath: /tmp}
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
              labelSelector: {matchLabels: {app.kubernetes.io/component: linstor-controller}}
      tolerations:
      - {key: drbd.linbit.com/lost-quorum, effect: NoSchedule}
      - {key: drbd.linbit.com/force-io-error, effect: NoSchedule}
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      volumes:
      - name: database
        emptyDir: {}
      - name: token
        secret:
          secretName: linstor-api-token
          defaultMode: 0440
          items: [{key: token, path: auth.json}]
      - name: tmp
        emptyDir: {}
---
# A drain evicts the leader and its standby one at a time. A single replica never blocks a drain.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: linstor-controller
  labels:
    app.kubernetes.io/component: linstor-controller
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/component: linstor-controller

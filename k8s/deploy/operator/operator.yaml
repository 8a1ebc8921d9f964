apiVersion: apps/v1
kind: Deployment
metadata:
  name: piraeus-operator-controller-manager
  labels:
    app.kubernetes.io/component: piraeus-operator
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: piraeus-operator
  template:
    metadata:
      labels:
        app.kubernetes.io/component: piraeus-operator
    spec:
      enableServiceLinks: false
      priorityClassName: system-cluster-critical
      serviceAccountName: piraeus-operator-controller-manager
      # Optional. If this secret exists, all pods of the storage cluster use it.
      imagePullSecrets: [{name: drbdio-pull-secret}]
      containers:
      - name: manager
        image: holdfast-operator:dev
        args: [--leader-elect]
        env:
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: GOMEMLIMIT
          value: 40MiB
        - name: GOGC
          value: "50"
        livenessProbe:
          httpGet: {path: /healthz, port: 8081}
          periodSeconds: 20
        readinessProbe:
          httpGet: {path: /readyz, port: 8081}
          periodSeconds: 10
        resources:
          requests: {cpu: 10m, memory: 40Mi}
        securityContext:
          runAsNonRoot: true
          runAsUser: 65534
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
          seccompProfile: {type: RuntimeDefault}
      tolerations:
      - {key: drbd.linbit.com/lost-quorum, effect: NoSchedule}
      - {key: drbd.linbit.com/force-io-error, effect: NoSchedule}
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}

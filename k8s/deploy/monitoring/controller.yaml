apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: linstor-controller
  labels:
    app.kubernetes.io/component: linstor-controller
spec:
  selector:
    matchLabels:
      app.kubernetes.io/component: linstor-controller
  endpoints:
  - port: api
    path: /metrics
    interval: 30s
    # The operator creates this token, which has the role reader.
    authorization:
      credentials: {name: linstor-monitoring-token, key: token}

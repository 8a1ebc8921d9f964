apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: linstor-satellite
  labels:
    app.kubernetes.io/component: linstor-satellite
spec:
  selector:
    matchLabels:
      app.kubernetes.io/component: linstor-satellite
  podMetricsEndpoints:
  - port: prometheus
    interval: 30s
    relabelings:
    - {action: replace, sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: node}

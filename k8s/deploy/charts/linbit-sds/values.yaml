# The spec of the LinstorCluster.
linstorCluster: {}
# Each entry is a name and the fields of a spec, such as {name: pools, storagePools: [{name: pool1, fileThinPool: {}}]}.
linstorSatelliteConfigurations: []
linstorNodeConnections: []
# Each entry is a name and the fields of a StorageClass, such as {name: replicated, parameters: {autoPlace: "2"}}.
storageClasses: []
monitoring:
  # A ServiceMonitor and alerts for the Prometheus operator, and a dashboard for Grafana.
  enabled: false

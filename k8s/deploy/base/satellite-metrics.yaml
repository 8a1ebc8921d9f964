# Satellites serve DRBD's metrics (drbd_*) in place of drbd-reactor, and read its configuration.
apiVersion: v1
kind: ConfigMap
metadata:
  name: reactor-config
data:
  prometheus.toml: |
    [[prometheus]]
    address = ":9942"
    enums = true

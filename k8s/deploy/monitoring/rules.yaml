apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: linstor
  labels:
    app.kubernetes.io/component: linstor-controller
spec:
  groups:
  - name: linstor
    rules:
    - alert: linstorControllerOffline
      expr: absent(linstor_info)
      for: 3m
      labels: {severity: critical}
      annotations:
        summary: The storage controller is unreachable.
        description: Existing volumes keep working, but no volume can be created or attached. Run 'kubectl describe pod' on linstor-controller for details.
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#controller"
    - alert: linstorErrorReports
      expr: delta(linstor_error_reports_count[15m]) > 0
      labels: {severity: warning}
      annotations:
        summary: There are new error reports.
        description: "Run 'linstor error-reports list' to see them."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/troubleshooting.md"
    - alert: linstorSatelliteNotOnline
      expr: linstor_node_state{nodetype="SATELLITE"} != 2
      for: 3m
      labels: {severity: critical}
      annotations:
        summary: Storage node {{ $labels.node }} is not connected.
        description: Its volumes cannot be changed. Run 'linstor node list' for details.
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#node"
    - alert: linstorStoragePoolErrors
      expr: linstor_storage_pool_error_count > 0
      for: 2m
      labels: {severity: critical}
      annotations:
        summary: Storage pool {{ $labels.storage_pool }} on node {{ $labels.node }} reports an error.
        description: "Run 'linstor storage-pool list' for details."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#pool"
    - alert: linstorStoragePoolAtCapacity
      expr: linstor_storage_pool_capacity_free_bytes / linstor_storage_pool_capacity_total_bytes < 0.2
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: Storage pool {{ $labels.storage_pool }} on node {{ $labels.node }} is more than 80 % full.
        description: Add space, or move volumes to another pool before writes fail.
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#space"
    - alert: drbdConnectionNotConnected
      expr: holdfast_drbd_connection_state != 9
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: "Volume {{ $labels.resource }}: node {{ $labels.node }} is not connected to node {{ $labels.peer }}."
        description: "Run 'linstor doctor' for a diagnosis and the recommended fix."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#redundancy"
    - alert: drbdDeviceNotUpToDate
      expr: holdfast_drbd_disk_not_up_to_date > 0
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: "Volume {{ $labels.resource }} on node {{ $labels.node }}: the disk is {{ $labels.state }}."
        description: "Run 'linstor doctor' for a diagnosis and the recommended fix."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#redundancy"
    - alert: drbdDeviceUnintentionalDiskless
      expr: holdfast_drbd_disk_not_up_to_date{state="Diskless"} > 0
      for: 2m
      labels: {severity: warning}
      annotations:
        summary: "Volume {{ $labels.resource }} on node {{ $labels.node }}: the disk has failed."
        description: "Run 'linstor doctor' for a diagnosis and the recommended fix."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/replace-disk.md"
    - alert: drbdDeviceWithoutQuorum
      expr: holdfast_drbd_quorum_lost > 0
      for: 1m
      labels: {severity: warning}
      annotations:
        summary: "Volume {{ $labels.resource }} on node {{ $labels.node }}: there is no quorum."
        description: "Run 'linstor doctor' for a diagnosis and the recommended fix."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/troubleshooting.md#quorum-is-lost"
    - alert: drbdResourceSuspended
      expr: holdfast_drbd_suspended > 0
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: "Volume {{ $labels.resource }} on node {{ $labels.node }}: I/O is suspended ({{ $labels.reason }})."
        description: "Run 'linstor doctor' for a diagnosis and the recommended fix."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#suspended"
    - alert: drbdResourceResyncWithoutProgress
      expr: delta(holdfast_drbd_out_of_sync_bytes[10m]) >= 0 and holdfast_drbd_out_of_sync_bytes > 0
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: "Volume {{ $labels.resource }}: the replica on node {{ $labels.peer }} is out of sync and the resync makes no progress."
        description: "Run 'linstor doctor' for a diagnosis and the recommended fix."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#redundancy"
    - alert: drbdResourceWithNoUpToDateReplicas
      expr: holdfast_resources{state="unreachable"} > 0
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: The data of {{ $value }} volumes cannot be reached.
        description: "Run 'holdfast status' to list them."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#unreachable"
    - alert: holdfastResourceUnknown
      expr: holdfast_resources{state="unknown"} > 0
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: The state of {{ $value }} volumes is unknown, because their satellites are offline.
        description: "Run 'holdfast status' to list them."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#unknown"
    - alert: drbdResourceDegraded
      expr: holdfast_resources{state="degraded"} > 0
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: "{{ $value }} volumes have fewer UpToDate replicas than configured."
        description: "Run 'holdfast status' to list them."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#redundancy"
    - alert: holdfastCriticalAlert
      expr: sum by (kind) (holdfast_alerts{severity="critical"}) > 0
      for: 2m
      labels: {severity: critical}
      annotations:
        summary: "The storage cluster has a critical alert: {{ $labels.kind }}."
        description: "Run 'holdfast status' for the affected objects and the recommended fix."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#{{ $labels.kind }}"
  # These rules require kube-state-metrics.
  - name: components
    rules:
    - alert: linstorDeploymentUnavailable
      expr: kube_deployment_status_replicas_unavailable{deployment=~"linstor-.*|piraeus-operator-controller-manager"} > 0
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.deployment }} has pods that are not ready."
        description: "Run 'kubectl -n {{ $labels.namespace }} describe deployment {{ $labels.deployment }}' and check the conditions of the LinstorCluster."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/howto/kubernetes.md#troubleshooting"
    - alert: linstorNodeAgentUnavailable
      expr: kube_daemonset_status_number_unavailable{daemonset=~"linstor-csi-node|ha-controller|linstor-watchdog.*"} > 0
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: "{{ $labels.daemonset }} is not ready on {{ $value }} nodes."
        description: "Run 'kubectl describe linstorcluster' for details."
        runbook_url: "https://github.com/holdfast-storage/holdfast/blob/main/docs/howto/kubernetes.md#troubleshooting"

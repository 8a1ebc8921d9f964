apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
leaderElection:
  leaderElect: false
profiles:
- schedulerName: linstor
- schedulerName: linstor-scheduler # the name used in the LINSTOR User's Guide
extenders:
- urlPrefix: http://127.0.0.1:8099
  filterVerb: filter
  prioritizeVerb: prioritize
  weight: 5
  nodeCacheCapable: true
  # If the extender is unavailable, pods are scheduled without it.
  ignorable: true
  httpTimeout: 10s

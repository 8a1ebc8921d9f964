apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
leaderElection:
  leaderElect: false
profiles:
- schedulerName: linstor
- schedulerName: linstor-scheduler # as in the user's guide
extenders:
- urlPrefix: http://127.0.0.1:8099
  filterVerb: filter
  prioritizeVerb: prioritize
  weight: 5
  nodeCacheCapable: true
  # Pods are placed without it when it is away.
  ignorable: true
  httpTimeout: 10s

apiVersion: v1
kind: ServiceAccount
metadata:
  name: linstor-affinity-controller
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: linstor-affinity-controller
rules:
- apiGroups: [security.openshift.io]
  resources: [securitycontextconstraints]
  resourceNames: [nonroot-v2]
  verbs: [use]
- apiGroups: [""]
  resources: [persistentvolumes]
  verbs: [get, list, create, patch, delete]
- apiGroups: [storage.k8s.io]
  resources: [storageclasses]
  verbs: [get]
- apiGroups: [storage.k8s.io]
  resources: [volumeattachments]
  verbs: [list]
- apiGroups: [""]
  resources: [events]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: linstor-affinity-controller
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: linstor-affinity-controller}
subjects:
- {kind: ServiceAccount, name: linstor-affinity-controller}

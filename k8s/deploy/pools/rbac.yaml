apiVersion: v1
kind: ServiceAccount
metadata:
  name: linstor-pools
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: linstor-pools
rules:
- apiGroups: [security.openshift.io]
  resources: [securitycontextconstraints]
  resourceNames: [privileged]
  verbs: [use]
- apiGroups: [storage.k8s.io]
  resources: [storageclasses]
  verbs: [get, create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: linstor-pools
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: linstor-pools}
subjects:
- {kind: ServiceAccount, name: linstor-pools}

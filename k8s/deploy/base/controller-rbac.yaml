apiVersion: v1
kind: ServiceAccount
metadata:
  name: linstor-controller
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: linstor-controller
rules:
- apiGroups: [security.openshift.io]
  resources: [securitycontextconstraints]
  resourceNames: [nonroot-v2]
  verbs: [use]
- apiGroups: [internal.holdfast-storage.github.io]
  resources: [databasechunks]
  verbs: [get, list, create, update, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: linstor-controller
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: linstor-controller}
subjects:
- {kind: ServiceAccount, name: linstor-controller}

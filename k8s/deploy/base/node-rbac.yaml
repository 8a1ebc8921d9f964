# Service account of the pods that need host access. They never use the API; OpenShift admits them based on this role.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: linstor-node
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: linstor-node
rules:
- apiGroups: [security.openshift.io]
  resources: [securitycontextconstraints]
  resourceNames: [privileged]
  verbs: [use]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: linstor-node
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: linstor-node}
subjects:
- {kind: ServiceAccount, name: linstor-node}

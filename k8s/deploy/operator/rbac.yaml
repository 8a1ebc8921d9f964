apiVersion: v1
kind: ServiceAccount
metadata:
  name: piraeus-operator-controller-manager
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: piraeus-operator-controller-manager
rules:
- apiGroups: [piraeus.io]
  resources: [linstorclusters, linstorsatellites, linstorsatelliteconfigurations, linstornodeconnections]
  verbs: [get, list, watch, update, patch]
- apiGroups: [piraeus.io]
  resources: [linstorsatellites]
  verbs: [create, delete]
- apiGroups: [piraeus.io]
  resources:
  - linstorclusters/status
  - linstorclusters/finalizers
  - linstorsatellites/status
  - linstorsatellites/finalizers
  - linstorsatelliteconfigurations/status
  - linstornodeconnections/status
  verbs: [update, patch]
# The finalizers that keep the uninstall guard in force.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
  resourceNames: [linstor-uninstall]
  verbs: [get, patch]
# The webhook that assigns the optional scheduler to pods.
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations]
  resourceNames: [linstor-scheduler-admission]
  verbs: [get, patch]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get]
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, watch, patch]
# Shared volumes are exported by pods in this namespace, which have their own persistent volumes.
# Events on the users' claims report where each volume is exported.
- apiGroups: [""]
  resources: [persistentvolumes]
  verbs: [get, list, watch, create, patch]
- apiGroups: [""]
  resources: [persistentvolumes/finalizers]
  verbs: [update]
- apiGroups: [""]
  resources: [events]
  verbs: [create]
- apiGroups: [storage.k8s.io]
  resources: [csidrivers]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [storage.k8s.io]
  resources: [storageclasses]
  verbs: [list, watch]
- apiGroups: [snapshot.storage.k8s.io]
  resources: [volumesnapshotclasses]
  verbs: [list, watch]
# Roles of the CSI driver and the other components. Because of escalate and bind, any user who can change a LinstorCluster's patches is a cluster administrator.
- apiGroups: [rbac.authorization.k8s.io]
  resources: [clusterroles, clusterrolebindings]
  verbs: [get, list, watch, create, patch, delete, escalate, bind]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: piraeus-operator-controller-manager
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: piraeus-operator-controller-manager}
subjects:
- {kind: ServiceAccount, name: piraeus-operator-controller-manager}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: piraeus-operator-controller-manager
rules:
- apiGroups: ["", apps]
  resources: [services, configmaps, serviceaccounts, secrets, pods, persistentvolumeclaims, deployments, daemonsets]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: [security.openshift.io]
  resources: [securitycontextconstraints]
  resourceNames: [nonroot-v2]
  verbs: [use]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [cert-manager.io]
  resources: [certificates]
  verbs: [get, list, watch, create, patch, delete]
# Only nodes may reach the NFS servers of shared volumes.
- apiGroups: [networking.k8s.io, cilium.io]
  resources: [networkpolicies, ciliumnetworkpolicies]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: ["", events.k8s.io]
  resources: [events]
  verbs: [create, patch]
- apiGroups: [rbac.authorization.k8s.io]
  resources: [roles, rolebindings]
  verbs: [get, list, watch, create, patch, delete, escalate, bind]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: piraeus-operator-controller-manager
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: piraeus-operator-controller-manager}
subjects:
- {kind: ServiceAccount, name: piraeus-operator-controller-manager}

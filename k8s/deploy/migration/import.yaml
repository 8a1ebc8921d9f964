apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast-import
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-import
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
  name: holdfast-import
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: holdfast-import}
subjects:
- {kind: ServiceAccount, name: holdfast-import}
---
# Reads the export from 'kubectl attach -i'. It refuses to replace an existing database.
apiVersion: v1
kind: Pod
metadata:
  name: holdfast-import
spec:
  enableServiceLinks: false
  restartPolicy: Never
  serviceAccountName: holdfast-import
  securityContext: {runAsNonRoot: true, runAsUser: 65534, seccompProfile: {type: RuntimeDefault}}
  containers:
  - name: import
    image: holdfast-controller:dev
    args: [db, import, "-"]
    env: [{name: HOLDFAST_DB_CONNECTION_URL, value: k8s}]
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
    stdin: true
    stdinOnce: true
    volumeMounts: [{name: state, mountPath: /var/lib/holdfast}]
  volumes: [{name: state, emptyDir: {}}]

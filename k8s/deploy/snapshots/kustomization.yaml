# The base installation with snapshot support. The cluster must have the snapshot CRDs and the snapshot
# controller, which many distributions include.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../base
patches:
- path: snapshotter.yaml
# Snapshot classes name the secrets of their remotes. The operator instead grants access only to those secrets.
- target: {kind: Role, name: linstor-csi-controller}
  patch: |
    - {op: add, path: /rules/-, value: {apiGroups: [""], resources: [secrets], verbs: [get]}}

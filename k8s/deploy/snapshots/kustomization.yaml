# The same with snapshots. The cluster must have their CRDs and the snapshot controller,
# which many distributions bring.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../base
patches:
- path: snapshotter.yaml
# Snapshot classes name the secrets of their remotes. The operator allows only those names instead.
- target: {kind: Role, name: linstor-csi-controller}
  patch: |
    - {op: add, path: /rules/-, value: {apiGroups: [""], resources: [secrets], verbs: [get]}}

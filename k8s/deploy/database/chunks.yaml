# The storage controller's database is stored in a few objects of this kind; see internal/controller/store/crd.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: databasechunks.internal.holdfast-storage.github.io
spec:
  group: internal.holdfast-storage.github.io
  scope: Namespaced
  names:
    kind: DatabaseChunk
    plural: databasechunks
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          head: {type: string}
          data: {type: string, format: byte}

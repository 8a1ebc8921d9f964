# While there are volumes, Kubernetes refuses to delete what they depend on: the LinstorCluster, and the
# namespace and definitions that hold the database. The operator keeps the annotations that are read here.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: linstor-uninstall
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: piraeus.io/v1, kind: LinstorCluster}
  matchConstraints:
    resourceRules:
    - {apiGroups: [piraeus.io], apiVersions: [v1], operations: [DELETE], resources: [linstorclusters]}
    - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [namespaces]}
    - apiGroups: [apiextensions.k8s.io]
      apiVersions: [v1]
      operations: [DELETE]
      resources: [customresourcedefinitions]
      resourceNames:
      - databasechunks.internal.holdfast-storage.github.io
      - linstorclusters.piraeus.io
      - linstorsatellites.piraeus.io
      - linstorsatelliteconfigurations.piraeus.io
      - linstornodeconnections.piraeus.io
  variables:
  - name: notes
    expression: dyn(params.metadata).?annotations.orValue({})
  - name: needed
    expression: >-
      request.resource.resource == 'customresourcedefinitions' || oldObject.metadata.name ==
      (request.resource.resource == 'namespaces' ? variables.notes[?'holdfast.storage/namespace'].orValue('') : params.metadata.name)
  validations:
  - expression: >-
      !variables.needed || variables.notes[?'holdfast.storage/has-volumes'].orValue('') != 'true' ||
      variables.notes[?'holdfast.storage/uninstall'].orValue('') == 'true'
    reason: Forbidden
    messageExpression: >-
      'persistent volumes of linstor.csi.linbit.com are left, and could no longer be mounted; delete them first, or insist with:
      kubectl annotate linstorcluster ' + params.metadata.name + ' holdfast.storage/uninstall=true'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: linstor-uninstall
spec:
  policyName: linstor-uninstall
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]

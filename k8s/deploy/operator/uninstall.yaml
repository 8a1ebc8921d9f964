# While volumes exist, Kubernetes refuses to delete the objects they depend on: the LinstorCluster, the database
# with its namespace and CRDs, and the operator. The operator maintains the annotations that this policy reads.
# Admission policies do not apply to other admission policies, so the operator protects these two objects with finalizers.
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
    - apiGroups: [apps, "", rbac.authorization.k8s.io]
      apiVersions: [v1]
      operations: [DELETE]
      resources: [deployments, serviceaccounts, roles, rolebindings, clusterroles, clusterrolebindings]
      resourceNames: [piraeus-operator-controller-manager]
    - {apiGroups: [internal.holdfast-storage.github.io], apiVersions: [v1], operations: [DELETE], resources: [databasechunks]}
    # The pre-delete hook of the Helm charts.
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps], resourceNames: [linstor-uninstall-check]}
  variables:
  - name: notes
    expression: dyn(params.metadata).?annotations.orValue({})
  - name: home
    expression: variables.notes[?'holdfast.storage/namespace'].orValue('')
  - name: volumes
    expression: variables.notes[?'holdfast.storage/has-volumes'].orValue('')
  # The controller deletes the chunks that it no longer needs.
  - name: needed
    expression: >-
      request.operation == 'CREATE' ? request.namespace == variables.home :
      request.resource.resource == 'linstorclusters' ? oldObject.metadata.name == params.metadata.name :
      request.resource.resource == 'namespaces' ? oldObject.metadata.name == variables.home :
      dyn(oldObject.metadata)[?'namespace'].orValue(variables.home) == variables.home &&
      request.userInfo.username != 'system:serviceaccount:' + variables.home + ':linstor-controller'
  validations:
  - expression: >-
      !variables.needed || !(variables.volumes in ['true', 'snapshots', 'trash']) ||
      variables.notes[?'holdfast.storage/uninstall'].orValue('') == 'true'
    reason: Forbidden
    messageExpression: >-
      (variables.volumes == 'trash' ?
      'deleted volumes are still in the trash and would stay on the disks; destroy them with: kubectl linstor trash purge --all' :
      variables.volumes == 'snapshots' ?
      'snapshots would stay on the disks; delete the VolumeSnapshots, and then those in: kubectl linstor snapshot list' :
      'persistent volumes of linstor.csi.linbit.com still exist and could no longer be mounted; delete them first') +
      ', or override this check with:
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

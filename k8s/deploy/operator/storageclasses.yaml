# Rejects an invalid storage class when it is created, rather than when a claim waits for its volume.
# The API server evaluates the policy, so no webhook is needed.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: linstor-storageclasses
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
    - apiGroups: [storage.k8s.io]
      apiVersions: [v1]
      operations: [CREATE]
      resources: [storageclasses]
  matchConditions:
  - name: linstor
    expression: object.provisioner == 'linstor.csi.linbit.com' && has(object.parameters)
  variables:
  # The driver's parameters are case-insensitive. Names with a slash belong to other components
  # or are properties.
  - name: own
    expression: >-
      object.parameters.map(k, k.replace('linstor.csi.linbit.com/', '').lowerAscii()).filter(k, !k.startsWith('property.') && !k.contains('/'))
  - name: known
    expression: >-
      ['allowremotevolumeaccess', 'autoplace', 'clientlist', 'disklessonremaining', 'disklessstoragepool', 'donotplacewithregex',
      'encryption', 'fsopts', 'layerlist', 'mountopts', 'nfsconfigtemplate', 'nfsrecoveryvolumesize', 'nfsservicename', 'nfssquash', 'nodelist', 'overprovision', 'placementcount', 'placementpolicy',
      'postmountxfsopts', 'replicasondifferent', 'replicasonsame', 'resourcegroup', 'sizekib', 'storagepool', 'usepvcname',
      'xreplicasondifferent']
  validations:
  - expression: variables.own.all(k, k in variables.known)
    messageExpression: >-
      'parameters: unknown: ' + variables.own.filter(k, !(k in variables.known)).join(', ') + '; valid parameters are ' + variables.known.join(', ')
  - expression: object.parameters.all(k, !k.matches('(?i)^(linstor.csi.linbit.com/)?(autoPlace|placementCount)$') || object.parameters[k].matches('^([1-9][0-9]*)?$'))
    message: 'parameters: autoPlace (placementCount) must be a replica count of at least 1'
  - expression: object.parameters.all(k, !k.matches('(?i)^(linstor.csi.linbit.com/)?layerList$') || object.parameters[k].matches('(?i)storage *$'))
    message: 'parameters: layerList must end with storage, such as "drbd storage"'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: linstor-storageclasses
spec:
  policyName: linstor-storageclasses
  validationActions: [Deny]

# How the guides install the operator, into a namespace of their own.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: linbit-sds
resources: [holdfast.yaml]
generatorOptions: {disableNameSuffixHash: true}
secretGenerator:
- name: drbdio-pull-secret
  type: kubernetes.io/dockerconfigjson
  literals: ['.dockerconfigjson={"auths":{"drbd.io":{"username":"MY_LINBIT_USER","password":"MY_LINBIT_PASSWORD"}}}']

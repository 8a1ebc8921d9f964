# Installs the operator as the guides do, into a dedicated namespace.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: linbit-sds
resources: [holdfast.yaml]
generatorOptions: {disableNameSuffixHash: true}
secretGenerator:
- name: drbdio-pull-secret
  type: kubernetes.io/dockerconfigjson
  literals: ['.dockerconfigjson={"auths":{"drbd.io":{"username":"MY_LINBIT_USER","password":"MY_LINBIT_PASSWORD"}}}']

# Takes LINSTOR's database over: docs/howto/kubernetes-migration.md
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [import.yaml]

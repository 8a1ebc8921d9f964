# Imports a LINSTOR database; see docs/howto/kubernetes-migration.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [import.yaml]

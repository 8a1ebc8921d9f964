{{- /* While volumes exist, the policy linstor-uninstall refuses this hook, so Helm stops before it deletes anything. */}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: linstor-uninstall-check
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded

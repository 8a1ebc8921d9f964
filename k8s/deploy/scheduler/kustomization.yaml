# A secondary scheduler that places pods close to their volumes. It handles pods with schedulerName: linstor,
# which the operator's webhook sets for pods with Holdfast volumes.
# Set the kube-scheduler image to the version of your cluster.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: piraeus-datastore
resources:
- scheduler.yaml
- rbac.yaml
- admission.yaml # without it, only pods that name the scheduler use it
configMapGenerator:
- name: linstor-scheduler
  files: [scheduler.yaml=config.yaml]
images:
- name: registry.k8s.io/kube-scheduler
  newTag: v1.37.2

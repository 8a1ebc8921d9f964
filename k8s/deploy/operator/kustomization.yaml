# The operator with its definitions: kubectl apply --server-side -k k8s/deploy/operator
# Then describe the cluster with a LinstorCluster.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: piraeus-datastore
resources:
- namespace.yaml
- ../crds
- ../database
- operator.yaml
- rbac.yaml
- storageclasses.yaml
- uninstall.yaml

# The operator and its CRDs: kubectl apply --server-side -k k8s/deploy/operator
# Then create a LinstorCluster.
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

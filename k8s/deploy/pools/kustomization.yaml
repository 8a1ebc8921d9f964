# Creates storage pools and storage classes from LVM tags:
#   vgchange vg0 --add-tag linstor-data     creates the pool data and the classes linstor-data-r1 to -r3
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: piraeus-datastore
resources:
- pools.yaml
- rbac.yaml

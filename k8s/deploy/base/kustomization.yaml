# Holdfast on Kubernetes without an operator: kubectl apply -k k8s/deploy/base
# See docs/howto/kubernetes-manifests.md for the complete procedure.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: holdfast
resources:
- namespace.yaml
- ../database
- controller.yaml
- controller-rbac.yaml
- node-rbac.yaml
- satellite.yaml
- satellite-metrics.yaml
- watchdog.yaml
- csi-driver.yaml
- csi-controller.yaml
- csi-controller-rbac.yaml
- csi-node.yaml
- ha.yaml
- ha-rbac.yaml
- affinity.yaml
- affinity-rbac.yaml
labels:
- pairs:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/part-of: holdfast

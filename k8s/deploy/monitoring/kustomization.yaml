# Scrape targets and alerting rules for the Prometheus operator, and a Grafana dashboard.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: piraeus-datastore
resources:
- controller.yaml
- satellite.yaml
- rules.yaml
configMapGenerator:
- name: linstor-dashboard
  files: [holdfast.json=dashboard.json]
  options:
    disableNameSuffixHash: true
    labels: {grafana_dashboard: "1"}

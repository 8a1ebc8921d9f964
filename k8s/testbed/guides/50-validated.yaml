# Only validated by the API server: these objects need cert-manager, a registry or another controller, or would break the scenario. tls.sh tests certificates from secrets.
# with: --dry-run=server
apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata: {name: internal-cert-manager}
spec:
  internalTLS: {certManager: {name: linstor-internal-ca, kind: Issuer}}
---
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: internal-cert-manager}
spec:
  internalTLS: {certManager: {name: linstor-internal-ca, kind: Issuer}}
---
apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata: {name: internal-secret}
spec:
  internalTLS: {secretName: linstor-controller-internal-tls}
---
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: internal-secret}
spec:
  internalTLS: {secretName: linstor-satellite-internal-tls}
---
apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata: {name: api-cert-manager}
spec:
  apiTLS: {certManager: {name: linstor-api-ca, kind: Issuer}}
---
apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata: {name: api-secrets}
spec:
  apiTLS: {apiSecretName: linstor-api-tls, clientSecretName: linstor-client-tls, csiControllerSecretName: linstor-client-tls, csiNodeSecretName: linstor-client-tls}
---
apiVersion: piraeus.io/v1
kind: LinstorCluster
metadata: {name: external}
spec:
  externalController: {url: "http://linstor-controller.example.com:3370"}
---
apiVersion: piraeus.io/v1
kind: LinstorSatelliteConfiguration
metadata: {name: custom-drbd-module-loader-image}
spec:
  patches:
  - target: {kind: Pod, name: satellite}
    patch: '{apiVersion: v1, kind: Pod, metadata: {name: satellite}, spec: {initContainers: [{name: drbd-module-loader, image: "example.com/drbd-loader:v9"}]}}'

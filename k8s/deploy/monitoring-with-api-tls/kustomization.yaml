# Monitoring for a cluster with apiTLS.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../monitoring]
patches:
- target: {kind: ServiceMonitor}
  patch: |
    - {op: replace, path: /spec/endpoints/0/port, value: secure-api}
    - {op: add, path: /spec/endpoints/0/scheme, value: https}
    - op: add
      path: /spec/endpoints/0/tlsConfig
      value:
        serverName: linstor-controller
        ca: {secret: {name: linstor-client-tls, key: ca.crt}}
        cert: {secret: {name: linstor-client-tls, key: tls.crt}}
        keySecret: {name: linstor-client-tls, key: tls.key}

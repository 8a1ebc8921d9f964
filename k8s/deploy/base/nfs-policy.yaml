# NFS servers trust their clients. The only legitimate clients are the nodes' kernels, so no pod may connect.
# The operator adds the addresses of the nodes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: linstor-csi-nfs-nodes-only
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/component: linstor-csi-nfs-server
  policyTypes: [Ingress]
  ingress:
  - ports:
    - {port: 12049, protocol: TCP}
    from:
    # An empty list would allow all sources.
    - ipBlock: {cidr: 127.0.0.1/32}

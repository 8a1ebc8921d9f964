# Cilium does not match nodes by address, so it needs a separate policy that lets nodes reach the NFS servers.
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata:
  name: linstor-csi-nfs-nodes-only
spec:
  endpointSelector:
    matchLabels:
      app.kubernetes.io/component: linstor-csi-nfs-server
  ingress:
  - fromEntities: [host, remote-node]
    toPorts:
    - ports:
      - {port: "12049", protocol: TCP}

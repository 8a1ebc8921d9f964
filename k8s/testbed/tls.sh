#!/usr/bin/env bash
# Switches a running cluster to certificates from plain secrets, for the API and the satellite connections.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

certificate ca
certificate tls -CA "$BED/ca.crt" -CAkey "$BED/ca.key" -addext "subjectAltName=DNS:linstor-controller,DNS:linstor-controller.$ns.svc"
for name in api client csi-controller csi-node affinity-controller link; do
  k create secret generic -n "$ns" "linstor-$name-tls" --from-file "$BED/ca.crt,$BED/tls.crt,$BED/tls.key" >/dev/null
done
link='"internalTLS":{"secretName":"linstor-link-tls"}'
k patch linstorcluster linstorcluster --type merge -p "{\"spec\":{\"apiTLS\":{},$link}}" >/dev/null
k patch linstorsatelliteconfiguration storage-pool --type merge -p "{\"spec\":{$link}}" >/dev/null
for n in n1 n2 n3; do until_ok shows "$n.*SSL.*Online" linstor node list; done
k rollout status -n "$ns" deployments,daemonsets --timeout="${wait_timeout}s" >/dev/null
claim by-tls | k create -f - >/dev/null
await pvc/by-tls --for=jsonpath='{.status.phase}'=Bound

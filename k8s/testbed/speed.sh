#!/usr/bin/env bash
# Measures the time to start a pod with a new volume, and to bind 100 claims. Times are printed; only timeouts fail.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

since() { awk -v from="$1" -v to="$EPOCHREALTIME" 'BEGIN {printf "%.1f s", to - from}'; }

k create -f - >/dev/null <<X
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: immediate}, provisioner: linstor.csi.linbit.com, parameters: {storagePool: pool1, layerList: storage}}
X
k create -f - >/dev/null <<X
$(claim quick)
---
{apiVersion: v1, kind: Pod, metadata: {name: quick}, spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: quick}}],
 containers: [{name: app, image: "localhost/app:1", args: [/data/log], volumeMounts: [{name: data, mountPath: /data}]}]}}
X
started=$EPOCHREALTIME
await pod/quick --for=condition=Ready
echo "      from the claim to a running pod: $(since "$started")"

started=$EPOCHREALTIME
for i in $(seq 100); do claim "many-$i"; done | k create -f - >/dev/null
bound() { [ "$(k get pvc | grep -c '^many-.* Bound ')" = 100 ]; }
until_ok bound
echo "      100 claims: $(since "$started")"
if k get events --field-selector reason=ProvisioningFailed | grep many-; then fail "claims had to be retried"; fi

#!/usr/bin/env bash
# How long a pod with a new volume takes, and a hundred claims. Times are printed; only time-outs fail.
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
began=$EPOCHREALTIME
await pod/quick --for=condition=Ready
echo "      from the claim to a running pod: $(since "$began")"

began=$EPOCHREALTIME
for i in $(seq 100); do claim "many-$i"; done | k create -f - >/dev/null
bound() { [ "$(k get pvc | grep -c '^many-.* Bound ')" = 100 ]; }
until_ok bound
echo "      100 claims: $(since "$began")"
if k get events --field-selector reason=ProvisioningFailed | grep many-; then fail "claims had to be tried again"; fi

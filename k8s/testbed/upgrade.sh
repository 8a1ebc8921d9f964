#!/usr/bin/env bash
# Upgrades the operator to a new tag, for which first the controller's image and then the satellite's image is missing.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

tag() {
  local n image
  for n in 1 2 3; do for image in "$@"; do
    ./bed.sh in $n ctr -a "$BED/n$n/cd/sock" -n k8s.io images tag "docker.io/library/holdfast-$image:"{dev,next} >/dev/null
  done; done
}
satellites() { k get -n "$ns" daemonsets linstor-satellite.n{1,2,3} -o jsonpath='{.items[*].spec.template.spec.containers[0].image}' | sed 's/holdfast-satellite://g'; }
available() { k get linstorcluster linstorcluster -o jsonpath='{.status.conditions[?(@.type=="Available")].message}'; }

tag operator csi ha affinity nfs
sed -i s/holdfast-operator:dev/holdfast-operator:next/ "$BED/holdfast.yaml"
k apply --server-side -k "$BED" >/dev/null
until_ok shows 'linstor-controller: .*ImagePull' available
shows 'holdfast-csi:dev' k get -n "$ns" daemonset linstor-csi-node -o wide
shows '^dev dev dev$' satellites
tag controller
until_ok shows 'linstor-satellite.n1: .*ImagePull' available
until_ok shows 'waits until linstor-satellite.n1 is ready' k describe linstorsatellite n3
shows '^next dev dev$' satellites
tag satellite
until_ok shows '^next next next$' satellites
k rollout status -n "$ns" deployments,daemonsets --timeout="${wait_timeout}s" >/dev/null
await linstorcluster/linstorcluster --for=condition=Available

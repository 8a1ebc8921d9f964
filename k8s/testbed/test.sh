#!/usr/bin/env bash
# test.sh [local] [replicated]: runs each story on a new real Kubernetes of three nodes on this machine.
# BIN and BED are those of build.sh and bed.sh; KEEP=1 leaves the last cluster running.
set -euo pipefail
cd "$(dirname "$0")"
export BIN=${BIN:-$(cd ../.. && pwd)/.cache/k8s} BED=${BED:-/var/tmp/holdfast-k8s}
. ./lib.sh
ended() {
  local code=$?
  if [ "$code" != 0 ]; then
    k get pods -A -o wide || true
    k get events -A | grep Warning | tail -n 20 || true
    k get linstorclusters,linstorsatellites -o wide || true
    k -n "$ns" logs deploy/piraeus-operator-controller-manager --tail 20 || true
    k -n "$ns" logs deploy/linstor-csi-controller -c linstor-csi --tail 20 || true
  fi
  [ -n "${KEEP:-}" ] || ./bed.sh down
  exit "$code"
}
trap ended EXIT

[ $# != 0 ] || set -- local replicated
for story in "$@"; do
  [ ! -e "$BED" ] || ./bed.sh down
  ./bed.sh up
  ./bed.sh node 2 &
  ./bed.sh node 3
  wait $!
  echo "$story: Kubernetes runs with three nodes; the machine's load is $(cut -d' ' -f1 /proc/loadavg)"
  "./$story.sh"
done

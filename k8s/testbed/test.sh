#!/usr/bin/env bash
# test.sh [local] [operations] [replicated] [upstream] [lab] [lab-upstream] [PAGE]: runs each scenario on a new, real Kubernetes cluster on this host.
# PAGE, such as howto-kubernetes, runs the commands of a page of the documentation; see pages/.
# test.sh --list TARGET prints the scenarios of the make target k8s-test or k8s-lab.
# BIN and BED are as in build.sh and bed.sh. KEEP=1 leaves the last cluster running.
set -euo pipefail
cd "$(dirname "$0")"
case "$*" in
'--list k8s-test') exec echo local operations replicated upstream howto-kubernetes howto-kubernetes-manifests ;;
'--list k8s-lab') exec echo tutorials-kubernetes lab ;;
'') sed -n '2,5s/^# //p' test.sh >&2; exit 2 ;;
esac
export BIN=${BIN:-$(cd ../.. && pwd)/.cache/k8s} BED=${BED:-/var/tmp/holdfast-k8s}
. ./lib.sh
down() { lab/vms.sh down; ./bed.sh down; }
on_exit() {
  local code=$?
  if [ "$code" != 0 ]; then
    echo "FAIL $scenario"
    k get pods -A -o wide || true
    k get events -A | grep Warning | tail -n 20 || true
    k get linstorclusters,linstorsatellites -o wide || true
    k -n "$ns" logs deploy/piraeus-operator-controller-manager --tail 20 || true
    k -n "$ns" logs deploy/linstor-csi-controller -c linstor-csi --tail 20 || true
  fi
  [ -n "${KEEP:-}" ] || down
  exit "$code"
}
trap on_exit EXIT

scenario_ns=$ns
for scenario in "$@"; do
  ns=$scenario_ns
  [ ! -e "$BED" ] || down
  ./bed.sh up
  if [[ $scenario != lab* && $scenario != tutorials-* ]]; then # those use virtual machines instead
    ./bed.sh node 2 &
    ./bed.sh node 3
    wait $!
  fi
  echo "$scenario: Kubernetes is running; the host's load is $(cut -d' ' -f1 /proc/loadavg)"
  if [ -e "pages/$scenario.sh" ]; then
    ns=piraeus-datastore
    "${GO:-go}" test -C ../../test/docs -count=1 -timeout 0 -run TestKubernetesPage -args -testbed "$PWD/pages/$scenario.sh"
  else
    "./$scenario.sh"
  fi
done

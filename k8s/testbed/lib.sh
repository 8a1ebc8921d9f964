# shellcheck shell=bash
# Helpers for the testbed scripts, which run in this directory. BIN and BED are as in bed.sh.
ns=linbit-sds
testbed=$PWD
. "$testbed/s3.sh"
registry=10.77.0.1:5000/storage
wait_timeout=${WAIT_TIMEOUT:-300} # timeout of every wait, in seconds
k() { "$testbed/bed.sh" k "$@"; }
helm() { HELM_CONFIG_HOME=$BED/helm HELM_CACHE_HOME=$BED/helm "$testbed/bed.sh" in 1 "$BIN/helm" --kubeconfig "$BED/admin.conf" -n "$ns" "$@"; }
linstor() { k -n "$ns" exec deploy/linstor-controller -- linstor --no-color "$@"; }
step() { printf '%4ds  %s\n' "$SECONDS" "$*"; }
fail() { echo "FAIL k8s-test: $*" >&2; exit 1; }
await() { k wait --timeout="${wait_timeout}s" "$@" >/dev/null; }
node_of() { k get pod "$@" -o jsonpath='{.spec.nodeName}'; }
volume_of() { k get pvc "$1" -o jsonpath='{.spec.volumeName}'; }
events() { k get events --field-selector "involvedObject.name=$1" -o jsonpath='{.items[*].message}'; }
plugin() { KUBECONFIG=$BED/admin.conf PATH=$BIN:$testbed/../../bin:$PATH "$testbed/bed.sh" in 1 kubectl linstor "$@"; }

# until_ok COMMAND…: repeats a command until it succeeds.
until_ok() {
  local output end=$((SECONDS + wait_timeout))
  until output=$("$@" 2>&1); do
    [ "$SECONDS" -lt "$end" ] || fail "timed out: $*: $output"
    sleep 1
  done
}

# daemon NAME COMMAND…: runs a command on n1 for as long as that node exists.
daemon() { setsid "$testbed/bed.sh" in 1 "${@:2}" >"$BED/$1.log" 2>&1 </dev/null & }

# start_registry CHARTS: starts an empty image registry on n1, and serves the directory CHARTS on port 8080.
start_registry() {
  cat >"$BED/registry.yaml" <<<"{version: 0.1, storage: {filesystem: {rootdirectory: $BED/registry}}, http: {addr: '10.77.0.1:5000'}}"
  daemon registry docker-registry serve "$BED/registry.yaml"
  daemon charts python3 -m http.server -b 10.77.0.1 -d "$1" 8080
  until_ok "$testbed/bed.sh" in 1 curl -fs http://10.77.0.1:5000/v2/
}

# shows PATTERN COMMAND…: checks that the command's output matches the pattern, regardless of its exit code.
shows() {
  local pattern=$1 output; shift
  output=$("$@" 2>&1) || true
  grep -q -- "$pattern" <<<"$output" || { echo "no '$pattern' in: $output" >&2; return 1; }
}

# starts POD N: checks that the pod's volume has one line for each of N starts.
starts() { [ "$(k logs "$1" | grep -c '^20')" = "$2" ]; }

# storage_ready NODE…: waits until the satellite and the CSI driver are ready on the nodes.
storage_ready() {
  local n
  for n in "$@"; do
    until_ok await "linstorsatellite/$n" --for=condition=Configured
    until_ok shows linstor k get csinode "$n" -o jsonpath='{.spec.drivers[*].name}'
  done
}

# claim NAME: prints a small claim of the class that speed.sh creates.
claim() {
  echo "---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1}, spec: {storageClassName: immediate, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Mi}}}}"
}

# certificate NAME FLAGS…: writes NAME.crt and NAME.key into BED.
certificate() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=${1##*/}" -keyout "$BED/$1.key" -out "$BED/$1.crt" "${@:2}" 2>/dev/null; }

install_snapshot_controller() {
  local module
  module=$(cd sidecars && GOWORK=off "${GO:-go}" list -m -f '{{.Dir}}' github.com/kubernetes-csi/external-snapshotter/client/v8)
  k apply --server-side -k "$module/config/crd" >/dev/null
  k apply -f snapshot-controller.yaml >/dev/null
}

# install_with_kustomize installs Holdfast as the guide does, with a file pool on each of the nodes n1 to n3.
install_with_kustomize() {
  install_snapshot_controller
  cp guides/kustomization.yaml "$BIN/charts/holdfast.yaml" "$BED"
  k apply --server-side -k "$BED" >/dev/null
  until_ok k apply -f cluster.yaml
  storage_ready n1 n2 n3
  await -n "$ns" pods --all --for=condition=Ready
  await linstorcluster/linstorcluster --for=condition=Available
}

# disks_are_empty checks that the file pools of the nodes n1 to n3 have no volumes or snapshots.
disks_are_empty() {
  local n
  for n in 1 2 3; do shows '^$' ./bed.sh in $n find /var/lib/linstor-pools -type f -size +64k || return; done
}

# shellcheck shell=bash
# What the scripts here share; they run in this folder. BIN and BED are those of bed.sh.
ns=linbit-sds
patience=${PATIENCE:-300} # seconds that anything may take
k() { ./bed.sh k "$@"; }
helm() { HELM_CONFIG_HOME=$BED/helm HELM_CACHE_HOME=$BED/helm ./bed.sh in 1 "$BIN/helm" --kubeconfig "$BED/admin.conf" -n "$ns" "$@"; }
linstor() { k -n "$ns" exec deploy/linstor-controller -- linstor --no-color "$@"; }
step() { printf '%4ds  %s\n' "$SECONDS" "$*"; }
fail() { echo "k8s-test: $*" >&2; exit 1; }
await() { k wait --timeout="${patience}s" "$@" >/dev/null; }
node_of() { k get pod "$@" -o jsonpath='{.spec.nodeName}'; }

# until_ok COMMAND…: repeats a command until it succeeds.
until_ok() {
  local answer end=$((SECONDS + patience))
  until answer=$("$@" 2>&1); do
    [ "$SECONDS" -lt "$end" ] || fail "it took too long: $*: $answer"
    sleep 1
  done
}

# shows PATTERN COMMAND…: the command's output has the pattern, whether it succeeds or not.
shows() {
  local pattern=$1 answer; shift
  answer=$("$@" 2>&1) || true
  grep -q -- "$pattern" <<<"$answer" || { echo "no '$pattern' in: $answer" >&2; return 1; }
}

# starts POD N: the pod's volume has the lines of N starts.
starts() { [ "$(k logs "$1" | grep -c '^20')" = "$2" ]; }

# storage_ready NODE…: satellites and driver work there.
storage_ready() {
  local n
  for n in "$@"; do
    until_ok await "linstorsatellite/$n" --for=condition=Configured
    until_ok shows linstor k get csinode "$n" -o jsonpath='{.spec.drivers[*].name}'
  done
}

# claim NAME: a small claim of the class that speed.sh makes.
claim() {
  echo "---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1}, spec: {storageClassName: immediate, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Mi}}}}"
}

# certificate NAME FLAGS…: writes NAME.crt and NAME.key into BED.
certificate() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -keyout "$BED/$1.key" -out "$BED/$1.crt" "${@:2}" 2>/dev/null; }

install_snapshot_controller() {
  local module
  module=$(cd sidecars && GOWORK=off "${GO:-go}" list -m -f '{{.Dir}}' github.com/kubernetes-csi/external-snapshotter/client/v8)
  k apply --server-side -k "$module/config/crd" >/dev/null
  k apply -f snapshot-controller.yaml >/dev/null
}

#!/usr/bin/env bash
# Runs a real Kubernetes cluster in Linux namespaces. BED is its state directory, BIN the directory with the binaries.
#   bed.sh up              etcd, control plane, node n1 (10.77.0.1)
#   bed.sh node 2          adds a node: n2 (10.77.0.2), up to n9
#   bed.sh config 2 DIR    writes the configuration of n2 into BED/n2, for a node that sees those files in DIR
#   bed.sh kill 2          simulates a power failure of n2
#   bed.sh in 1 CMD…       runs a command on n1;  bed.sh k ARGS… = kubectl
#   bed.sh load            reloads the images in BIN/images on all nodes
#   bed.sh down            stops and removes everything
set -euo pipefail
L=${BED:?}; B=${BIN:?}; here=$(cd "$(dirname "$0")" && pwd)
groups="cpu cpuacct cpuset memory devices freezer blkio pids systemd unified"

inns() { local n=$1; shift; nsenter -t "$(cat "$L/n$n/init")" -m -n -p -u -W "$PWD" "$@"; }
bg() { local n=$1 log=$2; shift 2; setsid nsenter -t "$(cat "$L/n$n/init")" -m -n -p -u -W "$PWD" "$@" >"$L/n$n/$log.log" 2>&1 </dev/null & }
k() { inns 1 "$B/kubectl" --kubeconfig "$L/admin.conf" "$@"; }
until_ok() { for _ in $(seq 240); do "$@" >/dev/null 2>&1 && return; sleep 0.25; done; echo "timeout: $*" >&2; return 1; }

conf() { # USER: writes a kubeconfig with a static token
  cat >"$L/$1.conf" <<X
{apiVersion: v1, kind: Config, current-context: c, clusters: [{name: c, cluster: {server: "https://10.77.0.1:6443", insecure-skip-tls-verify: true}}],
 users: [{name: u, user: {token: $1-token}}], contexts: [{name: c, context: {cluster: c, user: u}}]}
X
}

config() { # NUMBER DIR: writes the configuration for a node that sees its files in DIR
  local n=$1 d=$2; mkdir -p "$L/n$n/cni"; conf "node-n$n"
  cat >"$L/n$n/cni/10.conflist" <<X
{"cniVersion":"0.4.0","name":"pods","plugins":[{"type":"bridge","bridge":"cni0","isGateway":true,"ipam":{"type":"host-local",
 "ranges":[[{"subnet":"10.78.$n.0/24"}]],"routes":[{"dst":"0.0.0.0/0"}]}},{"type":"portmap","capabilities":{"portMappings":true}}]}
X
  cat >"$L/n$n/containerd.toml" <<X
version = 2
root = "$d/cd/root"
state = "$d/cd/state"
[grpc]
address = "$d/cd/sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "$d/cni"
[plugins."io.containerd.grpc.v1.cri".registry.mirrors."10.77.0.1:5000"]
endpoint = ["http://10.77.0.1:5000"]
X
  cat >"$L/n$n/kubelet.yaml" <<X
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: 10.77.0.$n
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix://$d/cd/sock
cgroupDriver: cgroupfs
clusterDNS: [10.77.0.1]
clusterDomain: cluster.local
cgroupRoot: /bed-n$n
failCgroupV1: false
failSwapOn: false
enforceNodeAllocatable: []
evictionHard: {memory.available: 100Mi, nodefs.available: "1%", imagefs.available: "1%"}
imageGCHighThresholdPercent: 100
nodeStatusUpdateFrequency: 5s
syncFrequency: 15s
podLogsDir: $d/podlogs
volumePluginDir: $d/volumeplugins
X
}

start_host() { # NUMBER: sets up namespaces, network, cgroups and containerd
  local n=$1 d=$L/n$1 g f v m; rm -rf "$d/cd/state"; mkdir -p "$d"/{kubelet,cd}
  setsid unshare -m -n -p -u -f --kill-child --propagation private --mount-proc \
    sh -c "mount --make-rshared / && ip link set lo up && hostname n$n && exec sleep infinity" </dev/null >"$d/ns.log" 2>&1 &
  echo $! >"$d/unshare"; until_ok pgrep -P "$(cat "$d/unshare")"; pgrep -P "$(cat "$d/unshare")" >"$d/init"
  until_ok inns "$n" sh -c "[ \$(hostname) = n$n ]"
  if [ "$n" = 1 ]; then inns 1 sh -c "ip link add eth0 type bridge; ip addr add 10.77.0.1/24 dev eth0; ip link set eth0 up; ip route add default dev eth0"
  else
    inns 1 ip link del "n$n" 2>/dev/null || true # left over from before a power failure
    nsenter -t "$(cat "$L/n1/init")" -n ip link add "n$n" type veth peer name eth0 netns "$(cat "$d/init")"
    inns 1 ip link set "n$n" master eth0 up
    inns "$n" sh -c "ip addr add 10.77.0.$n/24 dev eth0; ip link set eth0 up; ip route add default via 10.77.0.1"
  fi
  for f in /var/lib/cni /var/log/containers /run/containerd /run/netns; do mkdir -p $f; inns "$n" mount -t tmpfs "bed-n$n" $f; done
  mkdir -p /var/lib/kubelet; inns "$n" sh -c "mount --bind '$d/kubelet' /var/lib/kubelet; mount --make-private /var/lib/kubelet; mount --make-shared /var/lib/kubelet"
  # Holdfast's state on a node is private to that node and survives power failures.
  for f in holdfast linstor.d linstor-pools drbd; do mkdir -p "/var/lib/$f" "$d/lib/$f"; inns "$n" mount --bind "$d/lib/$f" "/var/lib/$f"; done
  # Snapshots of file pools need a file system with reflinks.
  [ -e "$d/pools.xfs" ] || { truncate -s 20G "$d/pools.xfs"; mkfs.xfs -q -m reflink=1 "$d/pools.xfs"; }
  inns "$n" mount -o loop "$d/pools.xfs" /var/lib/linstor-pools
  inns "$n" sh -c "echo 1 >/proc/sys/net/ipv4/ip_forward"
  for m in 1 2 3 4 5 6 7 8 9; do [ "$m" = "$n" ] || inns "$n" ip route add "10.78.$m.0/24" via "10.77.0.$m"; done
  # Make the kubelet see these sysctls as already set, so that it does not change the host's settings.
  while read -r f v; do echo "$v" >"$d/${f//\//_}"; inns "$n" mount --bind "$d/${f//\//_}" "/proc/sys/$f"; done <<X
vm/overcommit_memory 1
vm/panic_on_oom 0
kernel/panic 10
kernel/panic_on_oops 1
kernel/keys/root_maxkeys 1000000
kernel/keys/root_maxbytes 25000000
X
  for g in $groups; do mkdir -p "/sys/fs/cgroup/$g/bed-n$n"; done
  for f in cpus mems; do cat "/sys/fs/cgroup/cpuset/cpuset.$f" >"/sys/fs/cgroup/cpuset/bed-n$n/cpuset.$f"; done
  config "$n" "$d"
  bg "$n" containerd containerd -c "$d/containerd.toml"; until_ok inns "$n" ctr -a "$d/cd/sock" version
  [ -e "$d/kubelet.log" ] || load "$n" # a restarted node already has the images
}

# Images are unpacked when a pod needs them.
load() { local f; for f in "$B"/{,upstream/}images/*.tar; do inns "$1" ctr -a "$L/n$1/cd/sock" -n k8s.io images import --no-unpack "$f" >/dev/null; done; }

kubelet() { # NUMBER: starts the kubelet and kube-proxy
  local n=$1 d=$L/n$1
  bg "$n" kubelet "$B/kubelet" --kubeconfig "$L/node-n$n.conf" --config "$d/kubelet.yaml" --hostname-override "n$n" --node-ip "10.77.0.$n"
  bg "$n" proxy "$B/kube-proxy" --kubeconfig "$L/admin.conf" --proxy-mode nftables --hostname-override "n$n" --cluster-cidr 10.78.0.0/16 \
    --conntrack-max-per-core 0 --conntrack-min 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
  until_ok k wait "node/n$n" --for=condition=Ready --timeout=30s
}

case ${1:-} in
up)
  mkdir -p "$L"; start_host 1; conf admin; conf kcm; conf sched
  { echo 'admin-token,admin,admin,"system:masters"'; echo 'kcm-token,system:kube-controller-manager,kcm,"system:masters"'; echo 'sched-token,system:kube-scheduler,sched,"system:masters"'
    for n in 1 2 3 4 5 6 7 8 9; do echo "node-n$n-token,system:node:n$n,n$n,\"system:nodes\""; done; } >"$L/tokens.csv"
  openssl genrsa -out "$L/sa.key" 2048 2>/dev/null; openssl rsa -in "$L/sa.key" -pubout -out "$L/sa.pub" 2>/dev/null
  bg 1 etcd etcd --data-dir "$L/etcd" --unsafe-no-fsync
  # The audit log records which components call the API, and how often.
  printf -- '---\n%s\n' '{apiVersion: audit.k8s.io/v1, kind: Policy, omitStages: [RequestReceived], rules: [{level: Metadata, userGroups: ["system:serviceaccounts:linbit-sds"]}, {level: None}]}' >"$L/audit.yaml"
  bg 1 apiserver "$B/kube-apiserver" --audit-policy-file "$L/audit.yaml" --audit-log-path "$L/audit.log" --etcd-servers http://127.0.0.1:2379 --cert-dir "$L/cert" --advertise-address 10.77.0.1 --service-cluster-ip-range 10.96.0.0/16 \
    --service-account-issuer https://kubernetes.default.svc --service-account-key-file "$L/sa.pub" --service-account-signing-key-file "$L/sa.key" \
    --token-auth-file "$L/tokens.csv" --authorization-mode Node,RBAC --allow-privileged=true --kubelet-preferred-address-types InternalIP --enable-aggregator-routing=true
  until_ok k get --raw /readyz
  bg 1 controllers "$B/kube-controller-manager" --kubeconfig "$L/kcm.conf" --service-account-private-key-file "$L/sa.key" --root-ca-file "$L/cert/apiserver.crt" --leader-elect=false
  bg 1 scheduler "$B/kube-scheduler" --kubeconfig "$L/sched.conf" --leader-elect=false
  if [ -x "$B/coredns" ]; then
    printf '.:53 {\n errors\n kubernetes cluster.local {\n  kubeconfig %s c\n }\n}\n' "$L/admin.conf" >"$L/Corefile"; bg 1 dns "$B/coredns" -conf "$L/Corefile"
  fi
  kubelet 1 ;;
node) start_host "$2"; kubelet "$2" ;;
config) config "$2" "$3" ;;
kill) inns 1 ip link set "n$2" down; kill -KILL "$(cat "$L/n$2/unshare")"; rm "$L/n$2/unshare" ;; # link down first, so peers get no final packet
in) shift; inns "$@" ;;
k) shift; k "$@" ;;
load) for d in "$L"/n?; do load "${d##*/n}"; done ;;
down)
  for d in "$L"/n?; do kill -KILL "$(cat "$d/unshare" 2>/dev/null)" 2>/dev/null || true; done; sleep 1
  # The loop devices of volumes are identified by their pool directories, as the nodes saw them.
  losetup -l -n -O NAME,BACK-FILE | awk -v l="$L/" 'index($2, l) == 1 || $2 ~ "^/(var/lib/linstor-pools/)?pvc-" {print $1}' | xargs -r -n 1 losetup -d || true # some detach themselves
  for g in $groups; do find /sys/fs/cgroup/"$g"/bed-n? -depth -type d -exec rmdir {} + 2>/dev/null || true; done
  rm -rf "$L" ;;
*) sed -n '2,10s/^# //p' "$0"; exit 2 ;;
esac

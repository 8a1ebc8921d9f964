# shellcheck shell=bash
# Runs in each virtual machine of vms.sh after boot, and starts its Kubernetes node from the disk in /k8s.
set -eu
n=${HOSTNAME#n} d=/k8s/$HOSTNAME
start() { setsid "$@" >>"$d/$1.log" 2>&1 </dev/null & }

# Every switch between processes empties the emulator's address caches, and the short sleeps of Go programs cause more than
# a thousand per second. Later timers and longer time slices cut them to a tenth, and double the speed of a busy node.
reduce_context_switches() {
  local sched=/sys/kernel/debug/sched
  echo 10000000 >/proc/self/timerslack_ns # inherited by everything that this script starts
  mountpoint -q /sys/kernel/debug || mount -t debugfs none /sys/kernel/debug
  echo NO_WAKEUP_PREEMPTION >$sched/features
  echo none >$sched/preempt
  if [ -e $sched/base_slice_ns ]; then # since Linux 6.6
    echo 20000000 >$sched/base_slice_ns
  else
    echo 20000000 >$sched/min_granularity_ns
    echo 60000000 >$sched/latency_ns
  fi
}

if grep -q 'QEMU TCG' /proc/cpuinfo; then
  reduce_context_switches
  export GOGC=400 # for the kubelet and containerd; containers do not inherit it
fi
modprobe -a overlay br_netfilter nf_tables
mkdir -p /k8s/{upper,work,kubelet} /var/lib/kubelet "$d/cd"
cp -an /k8s/{bin,sbin,lib} /k8s/usr 2>/dev/null || true # Debian's packages use both paths
mount -t overlay -o lowerdir=/k8s/usr:/usr,upperdir=/k8s/upper,workdir=/k8s/work overlay /usr
mount --bind /k8s/kubelet /var/lib/kubelet
mount --make-rshared /
ln -sfn /k8s/root "$d/cd/root"
rm -rf "$d/cd/state"
mkdir -p "/sys/fs/cgroup/bed-n$n"
echo '+cpu +cpuset +hugetlb +io +memory +pids' >/sys/fs/cgroup/cgroup.subtree_control
echo 1 >/proc/sys/net/ipv4/ip_forward
ip route add default via 10.77.0.1
for m in 1 2 3 4; do [ "$m" = "$n" ] || ip route add "10.78.$m.0/24" via "10.77.0.$m"; done
touch /etc/resolv.conf

start containerd -c "$d/containerd.toml"
until [ -S "$d/cd/sock" ] && ctr -a "$d/cd/sock" version >/dev/null; do sleep 1; done
# The taint keeps Deployments on n1, whose processor is not emulated.
start kubelet --kubeconfig "/k8s/node-n$n.conf" --config "$d/kubelet.yaml" --node-ip "10.77.0.$n" --housekeeping-interval 1m \
  --node-labels "lab=vm,topology.kubernetes.io/zone=zone$n" --register-with-taints lab=vm:PreferNoSchedule
start kube-proxy --kubeconfig /k8s/admin.conf --proxy-mode nftables --cluster-cidr 10.78.0.0/16

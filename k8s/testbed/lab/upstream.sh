# shellcheck shell=bash
# Two replicas on three nodes, so that the specs that move a volume to another node also attach it without a disk.
. upstream/lib.sh
k taint node n1 lab=host:NoSchedule >/dev/null # the suite pins pods to random nodes, and n1 has no DRBD
UPSTREAM_PROCS=${UPSTREAM_PROCS:-4} upstream_suite false 99 'storagePool: lvm-thin, placementCount: "2"'
step "Kubernetes' external storage suite passes on replicated volumes"

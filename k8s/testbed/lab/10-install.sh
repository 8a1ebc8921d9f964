# shellcheck shell=bash
# Three virtual machines with DRBD join the cluster, and Helm installs Holdfast from a repository and a registry.
start_registry "$BIN/lab/old/charts"
daemon witness socat -u UDP-RECV:9000 -
push old operator controller satellite csi ha affinity nfs pools
lab/vms.sh up $registry/holdfast-{satellite,csi,ha,pools}:old
step "Kubernetes runs in three virtual machines"

install_snapshot_controller
vm n4 'mkfs.ext4 -q /dev/vdc'
helm repo add --force-update linstor http://10.77.0.1:8080 >/dev/null
helm install --create-namespace linstor-operator linstor/linstor-operator --devel --wait >/dev/null
k create secret generic -n "$ns" linstor-passphrase --from-literal "MASTER_PASSPHRASE=${passphrase:-only-for-tests}" >/dev/null
helm install linbit-sds linstor/linbit-sds --devel -f lab/values.yaml >/dev/null
storage_ready n1 n2 n3
until_ok shows '/dev/vdc.*ext4' condition linstorsatellite/n4 Configured
shows ext4 vm n4 'blkid /dev/vdc'
vm n4 'wipefs -qa /dev/vdc'
storage_ready n4
await linstorcluster/linbit-sds --for=condition=Available
shows 'install DRBD 9' condition linstorsatellite/n1 DRBDAvailable
shows '^node/n1$' k get nodes -l holdfast.storage/drbd-missing -o name
await linstorsatellite/n{2,3,4} --for=condition=DRBDAvailable
step "the empty disks have pools; a disk with a file system got its pool only after it was wiped"

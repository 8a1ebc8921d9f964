#!/usr/bin/env bash
# Scenario: installation with Helm; a pod with a replicated volume survives the failure of its node. DRBD is simulated
# (test/demo/bednodes), and one loop device represents the replicated data. Kubernetes and all components in k8s/ are real.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

device=/dev/drbd770000
truncate -s 64M "$BED/data"
mkfs.ext4 -q "$BED/data"
ln -sf "$(losetup -f --show "$BED/data")" $device
nsenter -t "$(cat "$BED/n1/init")" -n "$BIN/bednodes" "$BED" $device >"$BED/bednodes.log" 2>&1 &
simulator=$!
trap 'rm $device; kill $simulator || tail -n 3 "$BED/bednodes.log"' EXIT

chart() { helm install "$1" "$BIN/charts/$1-0.0.0.tgz" "${@:2}" >/dev/null; }
planned() { k get events --field-selector "reason=$1" -o jsonpath='{.items[*].message}'; }
affinity_is() { [ "$(k get pv -o jsonpath='{..nodeAffinity..values[*]}' | xargs -n 1 | sort | xargs)" = "$*" ]; }
three_replicas() { [ "$(linstor resource list | grep -c UpToDate)" = 3 ]; }

# These cordons only steer the pods, so the nodes must stay in service.
k annotate nodes --all holdfast.storage/ignore-drain=true >/dev/null
k cordon n2 n3 >/dev/null
chart linstor-operator --create-namespace --set imageCredentials.username=me --set imageCredentials.password=secret --wait
# Worst case: the node that will fail runs the pod, the leading controller and the leading CSI controller.
k cordon n1 >/dev/null
k uncordon n2 >/dev/null
chart linbit-sds -f replicated.yaml --set linstorCluster.csiController.replicas=1
chart linstor-affinity-controller
storage_ready n1 n2 n3
shows 'created from /dev/nvme2n1' planned StoragePoolPlanned
shows drbdio-pull-secret k get -n "$ns" daemonset/linstor-csi-node -o yaml
k apply -f jenkins.yaml >/dev/null
until_ok starts jenkins-0 1
k uncordon n1 >/dev/null
k cordon n2 >/dev/null
helm upgrade linbit-sds "$BIN/charts/linbit-sds-0.0.0.tgz" -f replicated.yaml >/dev/null
k delete -n "$ns" "$(k get -n "$ns" pods -l app.kubernetes.io/component=linstor-controller -o name | tail -n 1)" >/dev/null
await -n "$ns" deploy/linstor-controller deploy/linstor-csi-controller --for=jsonpath='{.status.readyReplicas}'=2
k uncordon n2 n3 >/dev/null
k annotate nodes --all holdfast.storage/ignore-drain- >/dev/null
until_ok three_replicas
affinity_is n1 n2 n3
step "Helm installed Holdfast, and a pod runs on three replicas"

k patch pvc data-jenkins-0 -p '{"spec":{"volumeAttributesClassName":"buffers"}}' >/dev/null
await pvc/data-jenkins-0 --for=jsonpath='{.status.currentVolumeAttributesClassName}'=buffers
shows 12345 linstor -m resource-definition list
step "the attributes of the volume were changed while in use"

# fail_over NODE STARTS: kills the node, and waits until its pod starts elsewhere with the lines of all earlier starts.
fail_over() {
  [ "$(node_of jenkins-0)" = "$1" ] || fail "the pod is not on $1"
  ./bed.sh kill "${1#n}"
  local died=$EPOCHSECONDS
  until_ok shows "^n[^${1#n}]$" node_of jenkins-0
  until_ok starts jenkins-0 "$2"
  echo "      failover: $(($(date +%s -d "$(k logs jenkins-0 | tail -n 1 | cut -d' ' -f1)") - died)) s"
}
k cordon n1 >/dev/null # n1 runs the control plane, so it must not be the next to fail
fail_over n2 2
k uncordon n1 >/dev/null
step "the node with the leading controllers failed, and its pod runs elsewhere with its data"

k delete node n2 >/dev/null
./bed.sh node 4
storage_ready n4
await linstorsatellite/n2 --for=delete
shows 'node n2 was deleted' planned NodeReplacementPlanned
until_ok affinity_is n1 n3 n4
until_ok three_replicas
await pvc/data-jenkins-0 --for=jsonpath='{.status.phase}'=Bound
starts jenkins-0 2
step "a new node replaced it, with a replica and an entry in the volume's affinity"

k cordon n1 >/dev/null
k drain n3 --pod-selector app=jenkins >/dev/null
until_ok starts jenkins-0 3
k uncordon n1 n3 >/dev/null
step "a node was drained, and its pod runs on the new node"

fail_over n4 4
./bed.sh node 4
until_ok shows '^$' k get node n4 -o jsonpath='{.spec.taints}'
until_ok three_replicas
step "a node failed and restarted, and its taints were removed"

./controllers.sh
step "two controllers were replaced one at a time, and no request failed"

shows 'still exist' k delete linstorcluster linbit-sds
for release in linbit-sds linstor-operator; do shows 'still exist' helm uninstall $release; done
k get linstorsatelliteconfiguration/storage-pool storageclass/linstor-csi-lvm-thin-r3 validatingadmissionpolicy/linstor-storageclasses >/dev/null
helm rollback linstor-operator 1 >/dev/null
shows deployed helm status linstor-operator
kill -0 $simulator
step "uninstalling was refused, and the volume was never mounted twice"

# shellcheck shell=bash
# All storage nodes are drained and rebooted in turn, as by a node upgrade that knows only kubectl. It does not wait for
# Holdfast: the next drain starts as soon as the previous node's kubelet is back.
names=(jenkins vault zonal)
volumes=$(for name in "${names[@]}"; do volume_of "data-$name-0"; echo; done)
drain() { k drain --ignore-daemonsets --delete-emptydir-data "$@"; }

# can_do_without NODE: checks in DRBD that the two other nodes are connected, and that one has the data of each volume.
can_do_without() {
  local others volume status
  mapfile -t others < <(printf '%s\n' n2 n3 n4 | grep -vx "$1")
  for volume in $volumes; do
    status=$(vm "${others[0]}" "drbdsetup status --json $volume")
    jq -e --arg peer "${others[1]}" '.[0] | (.connections[] | select(.name == $peer and ."connection-state" == "Connected")) as $c
      | [.devices[0]."disk-state", $c.peer_devices[0]."peer-disk-state"] | index("UpToDate")' <<<"$status" >/dev/null ||
      fail "$1 was released although $volume needs it: $status"
  done
}

for node in n2 n3 n4; do
  drain $node --timeout="${wait_timeout}s" >/dev/null 2>&1 || fail "the drain of $node did not finish: $(events $node)"
  can_do_without $node
  boot=$(k get node $node -o jsonpath='{.status.nodeInfo.bootID}')
  lab/vms.sh off ${node#n}
  for name in "${names[@]}"; do progresses "$name"; done
  if [ $node = n2 ]; then
    shows 'disruption budget' drain n3 --timeout=40s
    shows 'pvc-' events n3
    k uncordon n3 >/dev/null
    step "a second node was not released while the first was down, and an event says why"
  fi
  lab/vms.sh on ${node#n}
  rebooted() { [ "$(k get node $node -o jsonpath='{.status.nodeInfo.bootID}')" != "$boot" ]; }
  until_ok rebooted
  await node/$node --for=condition=Ready
  k uncordon $node >/dev/null
  step "$node was drained and rebooted while the writers continued"
done
until_ok in_sync n4 "$(volume_of data-jenkins-0)" 3
await linstorcluster/linbit-sds --for=condition=Available
for name in "${names[@]}"; do progresses "$name"; done
stop_writers zonal

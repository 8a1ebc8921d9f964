#!/usr/bin/env bash
# Kills every process of a satellite's pod during a snapshot. The watchdog must end the application's pause.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

n=$(node_of db-1) volume=$(k get pvc data-db-1 -o jsonpath='{.spec.volumeName}')
pod=$(k get -n "$ns" pods -l "piraeus.io/linstor-satellite-node=$n" -o jsonpath='{.items[0].metadata.name}')
hook=/var/lib/linstor.d/hooks/$volume.hook calls=/var/lib/linstor.d/hook-calls
on_node() { ./bed.sh in "${n#n}" "$@"; }
containerd() { on_node ctr -a "$BED/$n/cd/sock" -n k8s.io "$@"; }

on_node sh -c "cat >$hook && chmod 700 $hook" <<END
#!/bin/sh
echo "\$1 in \$(tr '\0' ' ' </proc/1/cmdline)" >>$calls
[ "\$1" = post ] || sleep 600
END
linstor snapshot create "$volume" killed >/dev/null 2>&1 &
until_ok on_node grep '^pre' $calls
for id in $(containerd containers list -q "labels.\"io.kubernetes.pod.name\"==$pod"); do
  containerd tasks kill --all --signal KILL "$id" 2>/dev/null || true # the init container has exited
done
until_ok on_node grep '^post in .*watchdog' $calls
! wait $! || fail "the snapshot succeeded although its satellite was killed"
until_ok on_node grep -v '^pre\|watchdog' $calls # the next satellite
on_node rm "$hook"
until_ok linstor snapshot create "$volume" next
linstor snapshot delete "$volume" next >/dev/null

# shellcheck shell=bash
# One of the three zones loses power. It runs a pod with three replicas, and one with two replicas and a tiebreaker.
lost=$(node_of jenkins-0) volume=$(volume_of data-jenkins-0)
writer zonal zonal "$lost"
progresses zonal
[ "$(node_of zonal-0)" = "$lost" ] || fail "the pod zonal-0 should run on $lost"
zonal=$(volume_of data-zonal-0)
until_ok in_sync "$lost" "$volume" 3
until_ok in_sync "$lost" "$zonal" 2
has_vote_in_each_zone "$zonal"
progresses jenkins

lab/vms.sh off "${lost#n}"
failed_at=$SECONDS
sleep 1 # for the last datagram
synced=$(acknowledged jenkins) synced_zonal=$(acknowledged zonal)
for name in jenkins zonal; do until_ok shows "^n[^${lost#n}]$" node_of $name-0; done
has_records jenkins-0 "$synced"
has_records zonal-0 "$synced_zonal"
step "the zone of $lost lost power; $((SECONDS - failed_at)) s later its pods ran elsewhere with all acknowledged records"
writer meanwhile zonal
for name in jenkins vault zonal meanwhile; do progresses $name; done
step "a new claim got its replicas in the two remaining zones"

lab/vms.sh on "${lost#n}"
until_ok in_sync "$lost" "$volume" 3
until_ok shows '^ *disk:UpToDate' vm "$lost" "drbdsetup status $zonal"
until_ok has_vote_in_each_zone "$(volume_of data-meanwhile-0)"
until_ok shows '^lab$' k get node "$lost" -o jsonpath='{.spec.taints[*].key}'
await linstorcluster/linbit-sds --for=condition=Available
k delete statefulset/meanwhile pvc/data-meanwhile-0 --wait=false >/dev/null
step "the zone is back and up to date, has no taints of Holdfast, and got the new claim's tiebreaker"

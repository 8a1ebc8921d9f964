# shellcheck shell=bash
# The node of a writing pod loses power.
lost=$(node_of jenkins-0) volume=$(volume_of data-jenkins-0)
until_ok in_sync "$lost" "$volume" 3
progresses jenkins
lab/vms.sh off "${lost#n}"
failed_at=$SECONDS
sleep 1 # for the last datagram
synced=$(acknowledged jenkins)
until_ok shows "^n[^${lost#n}]$" node_of jenkins-0
has_records jenkins-0 "$synced"
step "$lost lost power; $((SECONDS - failed_at)) s later its pod ran on $(node_of jenkins-0) with all $synced acknowledged records"
progresses jenkins
progresses vault

lab/vms.sh on "${lost#n}"
until_ok in_sync "$lost" "$volume" 3
until_ok shows '^lab$' k get node "$lost" -o jsonpath='{.spec.taints[*].key}'
await linstorcluster/linbit-sds --for=condition=Available
step "$lost is back, up to date and without Holdfast's taints"

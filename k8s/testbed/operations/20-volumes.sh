# shellcheck shell=bash
# XFS shuts down as after an I/O error, and an expansion is mistyped.
new_claim app xfs 300Mi
consumer app n2
write app kept
./bed.sh in 2 xfs_io -x -c shutdown "$(./bed.sh in 2 grep -m1 "$(volume_of app)" /proc/mounts | cut -d' ' -f2)"
shows 'Input/output error' in_pod deploy/app 'cat /data/file'
k delete pod -l app=app >/dev/null
until_ok contains app kept
step "after XFS had shut down, the next pod got a working mount"

request() { k patch pvc app -p "{\"spec\":{\"resources\":{\"requests\":{\"storage\":\"$1\"}}}}" >/dev/null; }
request 400Ti
until_ok shows OutOfRange events app
request 400Mi
await pvc/app --for=jsonpath='{.status.capacity.storage}'=400Mi
[ "$(in_pod deploy/app 'df -m /data' | awk 'END {print $(NF - 4)}')" -gt 300 ] || fail "the file system has not grown"
contains app kept
step "an impossible expansion was refused, and could be corrected"

# shellcheck shell=bash
# Every writer verifies its records, and the replicas are compared on the disks.
for name in $(k get statefulsets -o jsonpath='{.items[*].metadata.name}'); do
  stop_writers "$name"
  synced=$(acknowledged "$name")
  k scale statefulset "$name" --replicas 1 >/dev/null
  has_records "$name-0" "$synced"
  stop_writers "$name"
done
volume=$(volume_of data-jenkins-0)
until_ok shows 'No resources' k get volumeattachments
sums=$(for n in n2 n3 n4; do vm $n "dd if=/dev/drbdpool/${volume}_00000 bs=1M count=160 iflag=direct status=none | md5sum"; done)
[ "$(sort -u <<<"$sums" | wc -l)" = 1 ] || fail "the replicas differ: $sums"
! k get events | grep 'code = Internal' || fail "an operation failed before its retry succeeded"
step "all acknowledged records are present, and the three replicas are identical"

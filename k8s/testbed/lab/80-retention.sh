# shellcheck shell=bash
# Ten encrypted incremental backups of an encrypted volume under load, of which the last three are kept.
stop_writers jenkins later
volume=$(volume_of data-vault-0)
for i in $(seq 10); do
  progresses vault
  in_last_backup=$(acknowledged vault)
  snapshot "daily-$i" data-vault-0 offsite
  [ "$i" -le 3 ] || k delete volumesnapshot "daily-$((i - 3))" --timeout="${wait_timeout}s" >/dev/null
done
has_three_backups() { [ "$(backup_count "$volume")" = 3 ]; }
until_ok has_three_backups
[ "$(plugin --machine-readable backup list offsite --resource "$volume" | grep -c based_on_id)" = 2 ] || fail "two backups should be incremental"
is_unreadable "$volume"
for n in n2 n3 n4; do until_ok shows '^[03]$' vm $n "lvs --noheadings -S origin=${volume}_00000 | wc -l"; done
# The nodes have rebooted, so the links of the volume belonged to udev, which removes them after a snapshot.
for n in n2 n3 n4; do until_ok vm $n "! lvs drbdpool/${volume}_00000 || test -b /dev/drbdpool/${volume}_00000"; done
last_backup=$(k get volumesnapshotcontent "$(content_of daily-10)" -o jsonpath='{.status.snapshotHandle}')
step "of ten encrypted snapshots, a full backup and two incrementals remain"

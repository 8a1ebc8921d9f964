# shellcheck shell=bash
# Everything is deleted, and nothing may remain in the bucket or on the disks.
k delete volumesnapshots --all --timeout="${wait_timeout}s" >/dev/null
remove notes orders copy
until_ok shows '^$' ls "$BED/s3/backups"
until_ok shows 'trash' k delete linstorcluster linstorcluster --dry-run=server
plugin trash purge --all --yes >/dev/null
until_ok disks_are_empty
until_ok k delete linstorcluster linstorcluster
step "uninstalling waited for the trash, and left nothing in the bucket or on the disks"

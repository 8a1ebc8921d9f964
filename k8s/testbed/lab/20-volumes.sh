# shellcheck shell=bash
# Replicated volumes under load: creation, online expansion and encryption.
writer jenkins $replicated
progresses jenkins
node=$(node_of jenkins-0) volume=$(volume_of data-jenkins-0)
until_ok in_sync "$node" "$volume" 3
step "a StatefulSet writes to three replicas"

k patch pvc data-jenkins-0 -p '{"spec":{"resources":{"requests":{"storage":"160Mi"}}}}' >/dev/null
await pvc/data-jenkins-0 --for=jsonpath='{.status.capacity.storage}'=160Mi
size=$(vm "$node" "df -m --output=size /var/lib/kubelet/pods/*/volumes/*/$volume/mount | tail -n 1")
[ "$size" -gt 130 ] || fail "the file system has only $size MiB"
progresses jenkins
step "the volume and its file system were expanded while in use"

writer vault encrypted
progresses vault
volume=$(volume_of data-vault-0)
# Every ext4 file system has this directory, so its name would show on a disk that is not encrypted.
disks=$(for n in n2 n3 n4; do
  vm $n "for d in /dev/drbdpool/${volume}_00000; do test ! -e \$d || echo \$(blkid -po value -s TYPE \$d) \$(grep -ac 'lost+found' \$d); done"
done | xargs)
[ "$disks" = "crypto_LUKS 0 crypto_LUKS 0" ] || fail "expected two encrypted replicas, found: $disks"
step "an encrypted class keeps clear text off the disks"

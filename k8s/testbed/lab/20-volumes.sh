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
is_encrypted data-vault-0
step "an encrypted class keeps clear text off the disks"

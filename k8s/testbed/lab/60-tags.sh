# shellcheck shell=bash
# Storage pools and classes from LVM tags, as in the guide.
push new pools
k kustomize ../deploy/pools | sed "s/piraeus-datastore/$ns/; s|holdfast-pools:dev|$registry/holdfast-pools:new|" | k apply -f - >/dev/null
for n in n2 n3 n4; do
  vm $n 'truncate -s 256M /k8s/tagged; vgcreate -qq vg0 "$(losetup -f --show /k8s/tagged)" --add-tag linstor-data'
done
until_ok k get storageclass linstor-data-r{1,2,3}
writer tagged linstor-data-r2
progresses tagged
until_ok in_sync "$(node_of tagged-0)" "$(volume_of data-tagged-0)" 2
stop_writers tagged
step "tagged volume groups became a pool and three classes, and a pod writes to the pool"

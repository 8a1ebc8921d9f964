# shellcheck shell=bash
# A claim is deleted by mistake.
new_claim orders xfs 300Mi
consumer orders
write orders unpaid
remove orders
shows 'default .*orders' plugin trash list
plugin restore-claim default/orders >/dev/null
consumer orders
contains orders unpaid
step "one command restored a deleted claim from the trash"

# This is what remains if the provisioner is restarted during a request, and the claim is deleted meanwhile.
plugin resource-definition create abandoned >/dev/null
for property in csi-provisioning-begun-by=test csi.storage.k8s.io/pvc/{namespace=default,name=gone}; do
  plugin resource-definition set-property abandoned "Aux/${property%=*}" "${property#*=}" >/dev/null
done
k annotate linstorcluster/linstorcluster test=reconcile >/dev/null
until_ok shows '1 volumes (abandoned)' k get linstorcluster/linstorcluster -o jsonpath='{.status.conditions[*].message}'
plugin resource-definition delete abandoned >/dev/null
k annotate linstorcluster/linstorcluster test- >/dev/null
await linstorcluster/linstorcluster --for=condition=VolumesClaimed
step "a condition named an incomplete volume whose claim was gone"

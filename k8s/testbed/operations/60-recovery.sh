# shellcheck shell=bash
# Holdfast's namespace is deleted, with the database and the secrets. The steps are those of the guide.
far=$(volume_of far)
k delete deploy far --cascade=foreground >/dev/null
is_detached() { [[ $(k get volumeattachments) != *$far* ]]; }
until_ok is_detached
k annotate linstorcluster --all holdfast.storage/uninstall=true >/dev/null
until_ok k delete namespace "$ns"
write notes confidential-5
k delete pvc far >/dev/null
k annotate linstorcluster --all holdfast.storage/uninstall- >/dev/null
k apply --server-side -k "$BED" >/dev/null
until_ok k apply -f cluster.yaml
create_s3_secret
until_ok shows 'unknown whether' events "$far"
for n in n1 n2 n3; do until_ok k exec -n "$ns" "ds/linstor-satellite.$n" -c linstor-satellite -- holdfast-satellite leave --force; done
until_ok plugin recover --confirm
for condition in Available Configured VolumesKnown; do await linstorcluster/linstorcluster --for=condition=$condition; done
k delete pod -l app=orders >/dev/null
until_ok contains orders unpaid
until_ok shows "$far" plugin trash list
step "the database was rebuilt from the nodes after the loss of the namespace, and a pending deletion had waited for it"

snapshot notes-5 notes offsite
is_unreadable confidential
new_claim copy plain 16Mi notes-3
consumer copy
contains copy confidential-3
step "the backups are still encrypted, and the earlier ones can be restored"

#!/usr/bin/env bash
# Scenario: installation with kustomize, real satellites, and volumes without replication.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

install_with_kustomize
step "Holdfast is running, and its driver is registered on all nodes"

./privileges.sh
step "only satellites and node plugins are privileged, and each component's token is limited to its job"

k apply -f workload.yaml >/dev/null
until_ok await pod/db-0 pod/db-1 pod/db-2 --for=condition=Ready
step "three pods run with new volumes"

k patch pvc data-db-0 -p '{"spec":{"resources":{"requests":{"storage":"500Mi"}}}}' >/dev/null
await pvc/data-db-0 --for=jsonpath='{.status.capacity.storage}'=500Mi
step "a volume was expanded while in use"

k apply -f copies.yaml >/dev/null
for p in restored cloned; do until_ok starts $p 2; done
step "a snapshot was restored, and a volume was cloned"

./frozen.sh
step "a snapshot contains data that was never synced"

./killed.sh
step "the watchdog ended a snapshot whose satellite pod was killed"

./shared.sh
step "two nodes wrote to one file system, its NFS server was replaced, and it was expanded"

victim=$(k get pods -l app=db -o jsonpath='{.items[?(@.spec.nodeName=="n2")].metadata.name}' | cut -d' ' -f1)
./bed.sh kill 2
./bed.sh node 2
until_ok starts "$victim" 2
step "a node lost power and restarted, and its pod still has its data"

./upgrade.sh
step "an upgrade stopped at a missing image, and continued once the image was available"

./guides.sh
step "the manifests of the guides work as documented"

./blocks.sh
step "the changed blocks of a snapshot are those that were written"

./sanity.sh
step "csi-sanity passes with real mounts"

./speed.sh
step "a hundred claims were bound at once"

./outage.sh
step "volumes kept working without the controller and the API server, and claims were bound afterwards"

for _ in 1 2; do shows 'persistent volumes of linstor.csi.linbit.com still exist' k delete --wait=false -k "$BED"; done
shows databasechunk k get -n "$ns" databasechunks -o name
k apply --server-side -k "$BED" >/dev/null
k delete statefulset db --wait >/dev/null
k delete pods,volumesnapshots --all --timeout="${wait_timeout}s" >/dev/null
k delete --raw /api/v1/namespaces/default/persistentvolumeclaims >/dev/null
nothing_left() { [ "$(linstor -m resource-definition list | tr -d ' \n')" = "[[]]" ]; }
until_ok nothing_left
until_ok shows 'No resources' k get pv,volumeattachments,volumesnapshotcontents
plugin trash purge --all --yes >/dev/null
until_ok disks_are_empty
no_groups_left() { [[ $(linstor resource-group list) != *sc-* ]]; }
until_ok no_groups_left
# The refused uninstallation has marked the policy and its binding for deletion. The operator must now release both.
for kind in validatingadmissionpolicy validatingadmissionpolicybinding; do until_ok shows NotFound k get $kind linstor-uninstall; done
step "uninstalling was refused while volumes existed; deleting them and emptying the trash left nothing behind"

./idle.sh
step "an idle cluster sends almost no requests"

./tls.sh
step "the API and the satellite connections work with certificates from secrets"

k apply -f "$BIN/charts/holdfast-import.yaml" >/dev/null
await pod/holdfast-import --for=condition=Ready
k attach -q -i holdfast-import <../../internal/controller/adopt/testdata/linstor-1.33.3.json >"$BED/import.log" 2>&1
await pod/holdfast-import --for=jsonpath='{.status.phase}'=Succeeded
shows databasechunk k get databasechunks -o name
step "a LINSTOR database was imported"

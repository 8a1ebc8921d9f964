# shellcheck shell=bash
# A node with a mounted volume gets a taint, and its pods of Holdfast are replaced as in an upgrade.
k taint node n2 other=team:NoSchedule >/dev/null
k delete pod -n "$ns" --field-selector spec.nodeName=n2 -l 'app.kubernetes.io/component in (linstor-csi-node,ha-controller)' >/dev/null
remove app
k taint node n2 other- >/dev/null
await linstorcluster/linstorcluster --for=condition=Available
step "a tainted node still released its volume"

long=worker.rack-17.storage-hall-2.frankfurt.production.internal.example.com
k apply -f - >/dev/null <<<"{apiVersion: v1, kind: Node, metadata: {name: $long, labels: {kubernetes.io/hostname: worker}}}"
until_ok shows 'linstor-satellite.worker' k get -n "$ns" daemonsets
k delete node $long >/dev/null
await linstorsatellite/$long --for=delete
step "a node with a name of ${#long} characters got a satellite, and could be deleted"

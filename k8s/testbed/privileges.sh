#!/usr/bin/env bash
# Checks the permissions of the components, both in Kubernetes and on the controller.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

# Pod Security admission lists the pods that the level "restricted" would reject.
refused=$(k label --dry-run=server --overwrite namespace "$ns" pod-security.kubernetes.io/enforce=restricted 2>&1 | grep '^Warning' | grep -v 'existing pods')
! grep -v '^Warning: linstor-\(satellite\|csi-node\)' <<<"$refused" || fail "these pods do not meet the level restricted"
for account in linstor-controller linstor-csi-controller linstor-affinity-controller ha-controller linstor-node; do
  for action in 'get secret/linstor-api-token' 'list secrets' 'create secrets'; do
    # shellcheck disable=SC2086 # two words
    shows '^no' k auth can-i $action -n "$ns" --as "system:serviceaccount:$ns:$account"
  done
done

# status SECRET METHOD PATH: prints the controller's HTTP status for a request with the secret's token.
status() {
  ./bed.sh in 1 curl -s -o /dev/null -w '%{http_code}' -X "$2" -H @- "http://$controller:3370/v1/$3" \
    <<<"Authorization: Bearer $(k get secret -n "$ns" "$1" -o go-template='{{base64decode .data.token}}')"
}
controller=$(k get service -n "$ns" linstor-controller -o jsonpath='{.spec.clusterIP}')
for secret in linstor-{node,pools,csi-controller,affinity-controller}-token; do
  shows 200 status "$secret" GET nodes
  shows 403 status "$secret" DELETE nodes/n1
done
for secret in linstor-{node,pools}-token; do shows 403 status "$secret" DELETE resource-definitions/any; done

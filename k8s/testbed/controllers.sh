#!/usr/bin/env bash
# Replaces the two controllers of replicated.sh, as an upgrade does, while a client keeps changing a property.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

address=$(k get -n "$ns" service linstor-controller -o jsonpath='{.spec.clusterIP}')
printf 'Authorization: Bearer %s' "$(k get -n "$ns" secret linstor-api-token -o jsonpath='{.data.token}' | base64 -d)" >"$BED/header"
pods() { k get -n "$ns" pods -l app.kubernetes.io/component=linstor-controller -o name; }
before=$(pods)
rm -f "$BED/stop"
./bed.sh in 1 bash -c "until [ -e $BED/stop ]; do
  curl -sS -m 30 -o /dev/null -w '%{http_code}\n' -H @$BED/header --json '{\"override_props\": {\"Aux/n\": \"'\$((++i))'\"}}' \
    http://$address:3370/v1/controller/properties
  sleep 0.1
done" >"$BED/requests" 2>&1 &

k patch linstorcluster linbit-sds --type merge \
  -p '{"spec":{"controller":{"podTemplate":{"metadata":{"annotations":{"example.com/build":"next"}}}}}}' >/dev/null
all_replaced() { ! pods | grep -Fx "$before"; }
until_ok all_replaced
k rollout status -n "$ns" deploy/linstor-controller --timeout="${wait_timeout}s" >/dev/null
touch "$BED/stop"
wait $!
! grep -v '^20[01]$' "$BED/requests" || fail "requests failed while the controllers were replaced"
shows "Aux/n.* $(wc -l <"$BED/requests") " linstor controller list-properties
echo "      $(wc -l <"$BED/requests") requests"

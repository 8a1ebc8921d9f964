# shellcheck shell=bash
# Replication is switched to TLS under load, and stays so for the later steps. Images with old drbd-utils must refuse it.
in_satellite() { k exec -n "$ns" "daemonset/linstor-satellite.$1" -c linstor-satellite -- "${@:2}"; }
encrypted_connections() { in_satellite "$1" drbdsetup status --json "$2" | grep -c '"tls": true'; }
before=$(writers) volume=$(volume_of data-jenkins-0)
k patch linstorsatelliteconfiguration storage-pool --type merge -p '{"spec":{"internalTLS":{"tlsHandshakeDaemon":true}}}' >/dev/null
for n in n2 n3 n4; do
  until_ok shows ktls-utils k get -n "$ns" daemonset linstor-watchdog.$n -o wide
  k rollout status -n "$ns" daemonset linstor-watchdog.$n --timeout="${wait_timeout}s" >/dev/null
done
await linstorcluster/linbit-sds --for=condition=Available

if shows 'DRBDADM_VERSION=9\.22\.' in_satellite n2 drbdadm --version 2>/dev/null; then
  shows 'drbd-utils' linstor resource-definition set-property "$volume" DrbdOptions/Net/tls yes
  step "the images have Debian's drbd-utils, so TLS is refused; build them with PACKAGES_DIR to test it"
else
  k patch linstorcluster linbit-sds --type merge -p '{"spec":{"properties":[{"name":"DrbdOptions/Net/tls","value":"yes"}]}}' >/dev/null
  for n in n2 n3 n4; do until_ok shows '^2$' encrypted_connections $n "$volume"; done
  step "the kernels replicate with TLS"
fi
progresses jenkins
progresses vault
[ "$(writers)" = "$before" ] || fail "a writer was restarted during the switch"

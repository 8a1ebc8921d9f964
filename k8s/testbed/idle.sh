#!/usr/bin/env bash
# Measures the cost of an idle cluster: the memory of Holdfast's processes, and their Kubernetes API
# requests per minute. BIN and BED are as in bed.sh.
set -euo pipefail
cd "$(dirname "$0")"
mib=40 calls=60 # limits per process
log=$BED/audit.log from=$(wc -l <"$BED/audit.log")
sleep 60 # the measurement period
# The CSI sidecars only renew their leases, so those requests are counted separately.
tail -n +"$((from + 1))" "$log" | grep -v '"resource":"leases"' | sed -n 's/.*"username":"system:serviceaccount:[^:]*:\([^"]*\)".*/\1/p' | sort | uniq -c >"$BED/calls"
renewed=$(tail -n +"$((from + 1))" "$log" | grep -c '"resource":"leases"' || true)
# The limit applies to anonymous memory. The resident set also includes pages of the binary, which vary with the page cache.
for n in "$BED"/n?; do ./bed.sh in "${n##*/n}" sh -c 'cat /proc/[0-9]*/status 2>/dev/null || true'; done | awk '
  $1 == "Name:" {p = $2}
  p ~ /^holdfast-(operat|csi|ha|affini)$/ && $1 ~ /^(RssAnon|VmRSS):/ {seen[p]; if ($2 > most[p $1]) most[p $1] = $2}
  END {for (p in seen) print int(most[p "RssAnon:"] / 1024), p, int(most[p "VmRSS:"] / 1024)}' | sort -k 2 >"$BED/memory"
[ "$(wc -l <"$BED/memory")" = 4 ] || { echo "k8s-test: a component is not running: $(cat "$BED/memory")" >&2; exit 1; }
echo "      memory: $(awk '{printf "%s%s %d MiB (resident %d)", s, $2, $1, $3; s = ", "}' "$BED/memory")"
echo "      requests per minute: $(awk '{printf "%s%s %d", s, $2, $1; s = ", "}' "$BED/calls"); renewed leases: $renewed"
awk -v most="$mib" '$1 >= most {print "k8s-test: " $2 " has " $1 " MiB; the limit is " most; bad = 1} END {exit bad}' "$BED/memory" >&2
awk -v most="$calls" '$1 > most {print "k8s-test: " $2 " sent " $1 " requests in an idle minute; the limit is " most; bad = 1} END {exit bad}' "$BED/calls" >&2

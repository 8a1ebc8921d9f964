#!/usr/bin/env bash
# What Holdfast costs while nothing happens: memory of its programs, and their calls of the API of
# Kubernetes in a minute. BIN and BED are those of bed.sh.
set -euo pipefail
cd "$(dirname "$0")"
mib=40 calls=60 # at most, of each program
log=$BED/audit.log from=$(wc -l <"$BED/audit.log")
sleep 60 # it is what is measured
# The helpers of CSI renew their leases, which all is that they do.
tail -n +"$((from + 1))" "$log" | grep -v '"resource":"leases"' | sed -n 's/.*"username":"system:serviceaccount:[^:]*:\([^"]*\)".*/\1/p' | sort | uniq -c >"$BED/calls"
renewed=$(tail -n +"$((from + 1))" "$log" | grep -c '"resource":"leases"' || true)
# The limit is for anonymous memory. The resident set also has pages of the program's file, which come and go with the page cache.
for n in "$BED"/n?; do ./bed.sh in "${n##*/n}" sh -c 'cat /proc/[0-9]*/status 2>/dev/null || true'; done | awk '
  $1 == "Name:" {p = $2}
  p ~ /^holdfast-(operat|csi|ha|affini)$/ && $1 ~ /^(RssAnon|VmRSS):/ {seen[p]; if ($2 > most[p $1]) most[p $1] = $2}
  END {for (p in seen) print int(most[p "RssAnon:"] / 1024), p, int(most[p "VmRSS:"] / 1024)}' | sort -k 2 >"$BED/memory"
[ "$(wc -l <"$BED/memory")" = 4 ] || { echo "k8s-test: a program does not run: $(cat "$BED/memory")" >&2; exit 1; }
echo "      memory: $(awk '{printf "%s%s %d MiB (resident %d)", s, $2, $1, $3; s = ", "}' "$BED/memory")"
echo "      calls in a minute: $(awk '{printf "%s%s %d", s, $2, $1; s = ", "}' "$BED/calls"); renewed leases: $renewed"
awk -v most="$mib" '$1 >= most {print "k8s-test: " $2 " has " $1 " MiB, and may have " most; bad = 1} END {exit bad}' "$BED/memory" >&2
awk -v most="$calls" '$1 > most {print "k8s-test: " $2 " has made " $1 " calls in an idle minute, and may make " most; bad = 1} END {exit bad}' "$BED/calls" >&2

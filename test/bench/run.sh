#!/usr/bin/env bash
# run.sh [BENCHMARK...] runs the named benchmarks of "make bench", or all of them; run.sh --list prints their names.
# A missed speed target is a line with "MISS", and does not fail the run.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=test/tools.sh
. test/tools.sh
go=${GO:-go}
all=(main failover stores copy scrub rebalance risk backups diskstats history pages)

# measure PACKAGE PATTERN ITERATIONS. Without -v, a skipped benchmark would print nothing.
measure() { "$go" test -v -vet=off -timeout 0 "$1" -run '^$' -bench "$2" -benchtime "$3x"; }

[ $# != 0 ] || set -- "${all[@]}"
for name; do
	case $name in
	--list) exec echo "${all[@]}" ;;
	main) "$go" run ./test/bench -bin bin ;;
	failover) measure ./test/ha Failover 1 ;;
	stores) measure ./test/bench Stores 1 ;;
	copy) measure ./test/bench Copy 3 ;;
	scrub) measure ./internal/satellite/rangedigest ThinVolume 3 ;;
	rebalance) measure ./internal/controller/feature/redundancy Rebalance 3 ;;
	risk) measure ./internal/controller/status . 20 ;;
	backups) measure ./test/s3 'Upload|Restic' 3 ;;
	diskstats) measure ./internal/satellite/diskstats . 20 ;;
	history) measure ./internal/controller/feature/monitoring/effects/monitor . 20 ;;
	pages) measure ./internal/controller/api/webui Pages 10 ;;
	*)
		echo "bench: unknown benchmark '$name'; use one of: ${all[*]}" >&2
		exit 2
		;;
	esac
done

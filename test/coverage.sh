#!/usr/bin/env bash
# Prints statement coverage per top-level directory, and per directory of the controller and satellite.
# A statement counts as covered if any test of its module executes it in the test's own process. Tests
# that start the binaries (test/script, test/ha, test/torture, the lab) are not counted.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}
profiles=$(mktemp -d)
trap 'rm -rf "$profiles"' EXIT

"$go" test -vet=off -timeout 25m -coverpkg=./api/...,./client/...,./cmd/...,./internal/... \
	-coverprofile="$profiles/main" ./api/... ./client/... ./cmd/... ./internal/... \
	./test/api/... ./test/guide ./test/integration/... ./test/sim ./test/web | { grep -v 'coverage:' || true; }
(cd k8s && "$go" test -vet=off -coverpkg=./cmd/...,./internal/... -coverprofile="$profiles/k8s" ./... |
	{ grep -v 'coverage:' || true; })

printf '%-34s %10s %8s\n' DIRECTORY STATEMENTS COVERED
# Every test binary lists every block, so blocks are merged by position first.
awk '
	function add(dir, block) { total[dir] += size[block]; if (hit[block]) covered[dir] += size[block] }
	$1 != "mode:" { size[$1] = $2; if ($3 > 0) hit[$1] = 1 }
	END {
		for (block in size) {
			split(block, p, "/") # github.com/holdfast-storage/holdfast/...
			if (p[4] != "internal") { add(p[4], block); continue }
			add("internal/" p[5], block)
			if (p[5] == "controller" || p[5] == "satellite") add("internal/" p[5] "/" p[6], block)
		}
		for (dir in total) printf "%-34s %10d %7.1f%%\n", dir, total[dir], 100 * covered[dir] / total[dir]
	}' "$profiles/main" "$profiles/k8s" | LC_ALL=C sort

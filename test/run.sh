#!/usr/bin/env bash
# Runs tests for the Makefile, which checks the prerequisites and sets the build flags:
#   run.sh short   make test
#   run.sh full    make test-full: all stages, even if one fails
#   run.sh STAGE   make test-STAGE
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=test/tools.sh
. test/tools.sh
go=${GO:-go}
export GOGC=${GOGC:-400} # the tests have small heaps, and would spend much of their time collecting them
module=github.com/holdfast-storage/holdfast

# The stage "race" takes every package that these patterns do not match, so a new package is never left out.
server_packages='internal/controller/(store|feature/monitoring)|test/(ha|s3)'
browser_packages='test/web'
sim_packages='test/sim/replay'

# The linter includes go vet. Omitting the symbol table makes the tests link faster.
go_test() { "$go" test -json -vet=off -ldflags='-s -w' -timeout 25m "$@"; }
# Go's result cache does not notice changes to the programs that a test starts.
uncached() { go_test -count=1 "$@"; }

# SQLite and Argon2 compute in memory of their own. Instrumenting them would take minutes, and check none of our code.
with_race_detector() {
	local plain='-dwarf=false -race=false -d=checkptr=0'
	CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 \
		GOFLAGS="$GOFLAGS '-gcflags=modernc.org/sqlite/lib=$plain' '-gcflags=golang.org/x/crypto/argon2=$plain'" \
		uncached -race "$@"
}

# tally avoids "go run", which would print its own line after the summary of a failed run.
tally() (
	dir=$(mktemp -d)
	trap 'rm -rf "$dir"' EXIT
	"$go" build -o "$dir/tally" ./test/tally
	"$dir/tally" "$@"
)

# select_packages GREP_FLAGS PATTERN prints the packages below the directories in PATTERN that have tests, each
# followed by its imports.
select_packages() {
	"$go" list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} {{.Imports}} {{.TestImports}} {{.XTestImports}}{{end}}' ./... |
		grep "$1" "^$module/($2)[/ ]"
}

# test_packages GREP_FLAGS PATTERN runs all tests of the packages, with the race detector if they use concurrency.
test_packages() {
	local all concurrent sequential status=0
	local concurrency="[[ ](sync|context|net|os/exec|testing/synctest|golang.org/x/sync|$module/test/cluster)[]/ ]"
	# These two only run the Go tools and parse sources.
	all=$(select_packages "$@" | sed -E "s,^($module/test/(arch|newprovider)) .*,\1,")
	mapfile -t concurrent < <(grep -E "$concurrency" <<<"$all" | cut -d' ' -f1)
	mapfile -t sequential < <(grep -vE "$concurrency" <<<"$all" | cut -d' ' -f1)
	[ ${#sequential[@]} = 0 ] || uncached "${sequential[@]}" || status=1
	[ ${#concurrent[@]} = 0 ] || with_race_detector "${concurrent[@]}" || status=1
	return $status
}

short_tests() {
	local status=0
	# The additional job uses the time in which others wait.
	go_test -short -p $(($(nproc) + 1)) ./api/... ./client/... ./cmd/... ./internal/... \
		./test/api ./test/integration/... ./test/sim || status=1
	uncached -short ./test/arch ./test/reference ./test/script || status=1
	return $status
}

stage_race() { test_packages -vE "$server_packages|$browser_packages|$sim_packages"; }
stage_servers() { test_packages -E "$server_packages"; }
stage_browser() { test_packages -E "$browser_packages"; }
stage_docs() { uncached ./test/docs -run 'TestPages/(^README|^tutorials-)' -parallel 4 -args -bin "$PWD/bin"; }
stage_torture() { uncached ./test/torture -run 'TestFilePools|TestIOStatistics' -args -duration=2m; }

# In the background, the simulation can wait for a CPU for most of the run, so its limit is 25 minutes of CPU time
# instead of elapsed time. It has its own clock and never sleeps, so a hang uses that up, and ends in "signal: killed".
stage_sim() (
	ulimit -t $((25 * 60))
	uncached -timeout 0 "./$sim_packages/..."
)

# The other modules run without the race detector, which would compile their many dependencies again.
stage_kubernetes() {
	local status=0
	(cd k8s && uncached ./...) || status=1
	(cd k8s/image && GOWORK=off uncached ./...) || status=1
	(cd test/golinstor && uncached ./...) || status=1
	return $status
}

# run_stage STAGE [WRAPPER...] runs a stage and adds its result to the summary.
run_stage() {
	local start=$SECONDS result=passed
	echo "== make test-$1"
	"${@:2}" make --no-print-directory "test-$1" || result=FAILED
	printf '%-7s %5d s  make test-%s\n' $result $((SECONDS - start)) "$1" >>"$results/summary"
}

all_stages() {
	local stage
	results=$(mktemp -d)
	trap 'rm -rf "$results"' EXIT
	# The linter and the simulation use the time in which other stages wait. Neither depends on the clock. Without env,
	# they would ignore Ctrl-C.
	for stage in lint sim; do
		run_stage "$stage" env --default-signal=INT nice -n 19 >"$results/$stage" 2>&1
	done &
	for stage in "${full_stages[@]}"; do
		[[ $stage =~ ^(lint|sim)$ ]] || run_stage "$stage"
	done
	wait
	cat "$results/lint" "$results/sim"
	printf '\n%s\n%13d s  total, with the linter and the simulation in the background\n' "$(<"$results/summary")" $SECONDS
	[ "$(grep -c ^passed "$results/summary")" = ${#full_stages[@]} ]
}

case $1 in
short)
	echo 'Compiling and running the tests. The first run takes several minutes. Skipped tests run in make test-full.'
	# A developer's host may lack a file system feature that a test needs; the CI host must have it.
	short_tests | tally ${CI:+-allowed-skips test/skips.txt}
	;;
full) all_stages ;;
*) "stage_$1" | tally -allowed-skips test/skips.txt ;;
esac

#!/usr/bin/env bash
# Runs the complete test suite and prints the duration of each stage.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}

if ! command -v "$go" >/dev/null; then
	echo "test: Go $(awk '$1 == "go" {print $2}' go.mod) or newer is required; see https://go.dev/dl/" >&2
	exit 1
fi

# With the settings of "make build", the linter, the tests and the binaries share their compiled packages, and the
# build cache does not depend on the location of the checkout.
GOFLAGS="$("$go" env GOFLAGS) -trimpath"
export GOFLAGS CGO_ENABLED=0

timings=()
# stage NAME COMMAND... runs a command and records its duration.
stage() {
	local name=$1 start=$SECONDS
	shift
	echo "== $name"
	"$@"
	timings+=("$(printf '%5d s  %s' $((SECONDS - start)) "$name")")
	echo "== $name: $((SECONDS - start)) s"
}

check_format() {
	local files
	files=$(find . -name '*.go' -not -path '*/.*' -not -path '*/testdata/*' -print0 | xargs -0 gofmt -l)
	if [ -n "$files" ]; then
		printf 'test: run gofmt -w on:\n%s\n' "$files" >&2
		return 1
	fi
}

# The other modules run without the race detector, which would compile their many dependencies again.
test_other_modules() {
	(cd k8s && "$go" test -vet=off -timeout 5m ./...)
	(cd k8s/image && GOWORK=off "$go" test -vet=off -timeout 5m ./...)
	(cd test/golinstor && "$go" test -vet=off -timeout 5m ./...)
}

# test/arch only parses sources, which the race detector makes ten times slower.
test_with_race_detector() {
	"$go" list ./... | grep -v '/test/arch$' | CGO_ENABLED=1 xargs "$go" test -race -vet=off -timeout 25m
}

# shellcheck source=test/install.sh
stage "install tools" . test/install.sh
stage "gofmt" check_format
# The linter includes go vet, so the tests below run with -vet=off.
stage "lint" make --no-print-directory lint GO="$go"
stage "architecture rules" "$go" test -count=1 -vet=off ./test/arch
stage "Kubernetes, image builder and golinstor" test_other_modules
# The race detector cannot build the WebAssembly simulation, so it has a stage of its own.
stage "deterministic simulation" "$go" test -count=1 -vet=off -timeout 20m ./test/sim/replay
if [ "$(id -u)" = 0 ]; then
	stage "torture test" make --no-print-directory torture GO="$go" DURATION=2m
fi
stage "README and tutorials" make --no-print-directory docs-test GO="$go" PAGES='^README|^tutorials-'
stage "main module with the race detector" test_with_race_detector

printf '\nAll tests passed.\n'
printf '%s\n' "${timings[@]}"
printf '%5d s  total\n' "$SECONDS"

#!/usr/bin/env bash
# prerequisites.sh TARGET prints everything that a make target is missing, each with its remedy, and fails if there
# is anything. It compiles nothing, so that it answers at once.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=test/tools.sh
. test/tools.sh
target=$1 status=0

missing() {
	echo "Missing: $*" >&2
	status=1
}

check_go() {
	local want found remedy='Install it from https://go.dev/dl/ and add it to PATH.'
	want=go$(awk '$1 == "go" {print $2}' go.mod)
	if ! have "${GO:-go}"; then
		missing "Go ${want#go} or newer. $remedy"
		return
	fi
	# Inside the module, this is the version of the toolchain that Go selects, which it may have to download.
	found=$(GOFLAGS='' "${GO:-go}" version | grep -o 'go1[0-9.]*') || found='no usable toolchain'
	if [[ $found != go1* ]] || ! printf '%s\n' "$want" "$found" | sort -CV; then
		missing "Go ${want#go} or newer (found $found). $remedy"
	fi
}

# check_files VARIABLE DESCRIPTION FILE... checks that a variable names a directory with these files.
check_files() {
	local variable=$1 description=$2 dir=${!1:-} file
	shift 2
	for file; do
		if [ -z "$dir" ] || [ ! -s "$dir/$file" ]; then
			missing "$description${dir:+ ($dir has no $file)}. Set $variable to a directory with $*; see docs/design/testing.md."
			return
		fi
	done
}

check_drbd_modules() {
	local files=(drbd.ko drbd_transport_tcp.ko)
	if grep -qsz '^depends=.*handshake' "${HOLDFAST_LAB_MODULES:-}/drbd_transport_tcp.ko"; then files+=(handshake.ko); fi
	check_files HOLDFAST_LAB_MODULES 'the DRBD 9 kernel modules' "${files[@]}"
}

check_older_version() {
	if [ -z "${FROM:-}" ]; then
		git describe --tags >/dev/null 2>&1 || missing 'a tag to upgrade from. Name an older commit with FROM=REVISION.'
	elif ! git rev-parse -q --verify --end-of-options "$FROM^{commit}" >/dev/null; then
		missing "the revision FROM=$FROM. Name a tag or a commit of this repository."
	fi
}

check_go
all=$(needs "$target" | tr ' ' '\n' | sort -u)
while read -r need; do
	case $need in
	root) [ "$(id -u)" = 0 ] || missing "root privileges. Repeat the command as root, or with the prefix: sudo -E env PATH=\"\$PATH\" HOME=/root" ;;
	drbd-modules) check_drbd_modules ;;
	drbd-utils) [ -z "${HOLDFAST_LAB_DRBD_UTILS:-}" ] || check_files HOLDFAST_LAB_DRBD_UTILS drbd-utils drbdadm drbdsetup drbdmeta ;;
	older-version) check_older_version ;;
	kubernetes) have micromamba || [ -x "${BIN:-.cache/k8s}/helm" ] || missing 'micromamba, which provides Kubernetes. Install it from https://mamba.readthedocs.io/.' ;;
	esac
done <<<"$all"
packages=$(missing_packages "$target" | xargs)
[ -z "$packages" ] || missing "the packages $packages. Run as root: make test-tools FOR=$target"
exit $status

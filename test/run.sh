#!/usr/bin/env bash
# Runs the whole test suite. Needs Go, a C compiler for the race detector, and the
# tools whose real output is tested; what is missing is installed where that is
# possible, else named.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}

need_go=$(awk '$1 == "go" {print $2}' go.mod)
if ! command -v "$go" >/dev/null; then
	echo "test: Go $need_go or newer is needed; get it from https://go.dev/dl/" >&2
	exit 1
fi

# lacking prints the packages, of "program=package" pairs, whose program is missing.
# Administrators' programs are not on everybody's path.
lacking() {
	local pair
	for pair in "$@"; do
		PATH=$PATH:/usr/sbin:/sbin command -v "${pair%%=*}" >/dev/null || echo "${pair#*=}"
	done | sort -u
}
look() {
	required=$(lacking gcc=gcc)
	[ -e /usr/include/stdlib.h ] || required="$required libc6-dev"
	# Tests that only root can run, on real loop devices, file systems, volume groups, and
	# with the real parser of DRBD's configuration; and the web pages in a real browser.
	real=$(lacking drbdadm=drbd-utils lvm=lvm2 thin_check=thin-provisioning-tools losetup=mount losetup=util-linux \
		pg_createcluster=postgresql mariadbd=mariadb-server etcd=etcd-server promtool=prometheus chromium=chromium npm=npm zstd=zstd mkfs.ext4=e2fsprogs mkfs.xfs=xfsprogs mkfs.btrfs=btrfs-progs)
	python3 -c "import ensurepip" 2>/dev/null || real="$real python3-venv"
}
look

# installable prints those packages that apt knows: one unknown name fails all.
installable() {
	local p
	for p in "$@"; do
		if apt-cache show "$p" >/dev/null 2>&1; then echo "$p"; else echo "test: apt knows no package '$p'" >&2; fi
	done
}
if [ "$(id -u)" = 0 ]; then
	if [ -n "$required$real" ] && command -v apt-get >/dev/null; then
		# A package source that does not answer is no reason to stop; what is lacking then
		# is seen below.
		apt-get update -qq || echo "test: apt-get update has failed" >&2
		# shellcheck disable=SC2046,SC2086 # lists of words
		DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $(installable $required $real) </dev/null ||
			echo "test: apt-get install has failed" >&2
		look
	fi
	export PATH=$PATH:/usr/sbin:/sbin
	if [ -n "$required" ]; then
		echo "test: please install" $required >&2
		exit 1
	fi
	if [ -n "$real" ]; then
		echo "test: tests with the real tools of" $real "are left out; install them and run again" >&2
	else
		# From here on a tool that is missing is a failure, and no reason to skip a test.
		export HOLDFAST_NEED_TOOLS=1
	fi
elif [ -n "$required" ]; then
	echo "test: please install" $required "(the race detector needs a C compiler)" >&2
	exit 1
else
	echo "test: not root, so tests on real loop devices and with the real drbdadm are left out;" >&2
	echo "      as root they run too${real:+, and need the packages" $real "}" >&2
fi

# The API server of Kubernetes, whose objects may be the controller's database. Debian has none.
kubernetes=${XDG_CACHE_HOME:-$HOME/.cache}/holdfast-test/kubernetes
[ "$(id -u)" != 0 ] || kubernetes=/var/cache/holdfast-test/kubernetes # it runs as nobody, who cannot read root's home
if ! command -v kube-apiserver >/dev/null && command -v micromamba >/dev/null && [ ! -x "$kubernetes/bin/kube-apiserver" ]; then
	micromamba create -y -q -p "$kubernetes" -c conda-forge kubernetes-server </dev/null || rm -rf "$kubernetes"
fi
if command -v micromamba >/dev/null && [ ! -x "$kubernetes-clients/bin/helm" ]; then
	micromamba create -y -q -p "$kubernetes-clients" -c conda-forge kubernetes-client kubernetes-helm </dev/null || rm -rf "$kubernetes-clients"
fi
export PATH=$PATH:$kubernetes/bin:$kubernetes-clients/bin
command -v kube-apiserver >/dev/null || echo "test: no kube-apiserver and no micromamba to get it, so the database in Kubernetes is left out" >&2

# An imitation of Amazon's EC2, for volumes of EBS.
moto=${XDG_CACHE_HOME:-$HOME/.cache}/holdfast-test/moto-5.2.7
if ! command -v moto_server >/dev/null && [ ! -x "$moto/bin/moto_server" ]; then
	{ python3 -m venv "$moto" && "$moto/bin/pip" install -q 'moto[ec2,server]==5.2.7' </dev/null; } || rm -rf "$moto"
fi
export PATH=$PATH:$moto/bin
command -v moto_server >/dev/null || echo "test: no moto_server; getting it takes python3 with venv, and PyPI" >&2

# Folders that start with a dot or an underscore, and testdata, hold no code of ours.
bad=$(find . -name '*.go' -not -path '*/.*' -not -path '*/testdata/*' -print0 | xargs -0 gofmt -l)
if [ -n "$bad" ]; then
	printf 'test: run gofmt -w on:\n%s\n' "$bad" >&2
	exit 1
fi
"$go" vet ./...

# The programs for Kubernetes are a module of their own, which keeps their dependencies.
# These are many, and the race detector would have them compiled a second time.
(cd k8s && "$go" vet ./... && "$go" test -vet=off -timeout 5m ./...)

# The builder of the container images.
(cd k8s/image && export GOWORK=off && "$go" vet ./... && "$go" test -vet=off -timeout 5m ./...)

# LINBIT's Go client, in a module of its own for the same reason.
(cd test/golinstor && "$go" vet ./... && "$go" test -vet=off -timeout 5m ./...)

# The simulation where the seed decides everything; the race detector leaves it out.
"$go" test -count=1 -vet=off -timeout 20m ./test/sim/replay

# The binaries under faults, with their data checked. This needs root, and the machine for itself.
if [ "$(id -u)" = 0 ]; then
	make --no-print-directory torture GO="$go" DURATION=2m
fi

# go vet has just run on everything; the race detector needs cgo.
CGO_ENABLED=1 exec "$go" test -race -vet=off -timeout 25m ./...

#!/usr/bin/env bash
# install.sh TARGET... installs the tools that test targets need. No other test script installs packages on the host.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=test/tools.sh
. test/tools.sh

die() {
	echo "test-tools: $*" >&2
	exit 1
}

# conda_install DIRECTORY PACKAGE...
conda_install() {
	rm -rf "$1" # an interrupted installation would be refused
	micromamba create -y -q -c conda-forge -p "$@"
}

packages=$(missing_packages "$@" | xargs)
if [ -z "$packages" ]; then
	echo "test-tools: the tools for $* are installed"
	exit
fi
[ "$(id -u)" = 0 ] || die "run this as root, to install $packages"
debian=()
for package in $packages; do
	case $package in
	conda:*) have micromamba || die "${package#*:} needs micromamba in PATH; install it from https://mamba.readthedocs.io/" ;;
	pypi:*) python3 -c 'import ensurepip' 2>/dev/null || debian+=(python3-venv) ;;
	*) debian+=("$package") ;;
	esac
done
echo "test-tools: installing $packages"
exec </dev/null

if [ ${#debian[@]} != 0 ]; then
	have apt-get || die "this host has no apt-get; install its equivalents of the Debian packages ${debian[*]}"
	apt-get update -qq || echo 'test-tools: apt-get update failed; trying the existing package lists' >&2
	DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${debian[@]}"
fi
for package in $packages; do
	case $package in
	conda:kubernetes-server) conda_install "$kubernetes_dir" kubernetes-server ;;
	conda:kubernetes-helm) conda_install "$kubernetes_dir-clients" kubernetes-client kubernetes-helm ;;
	conda:minio-server) conda_install "$minio_dir" minio-server=2025.01.20 ;;
	pypi:moto)
		python3 -m venv --clear "$moto_dir"
		"$moto_dir/bin/pip" install -q "moto[ec2,server]==${moto_dir##*-}"
		;;
	esac
done

packages=$(missing_packages "$@" | xargs)
[ -z "$packages" ] || die "the tools of these packages are still missing: $packages"

# shellcheck shell=bash
# Runs the commands of a documentation page against the testbed. The shell of test/docs sources the file that is named
# after the page, which sources this one. That file lists what differs in the testbed, and defines the page's "wait" steps.
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit
. ./lib.sh
ns=piraeus-datastore
source_tree=$(cd ../.. && pwd)
wait_interval=1

# substitutions are sed expressions that are applied to every command and file.
substitutions=(-e "s|registry.example/storage|$registry|g" -e 's|https://charts.example/holdfast|http://10.77.0.1:8080|')
adapt() { sed "${substitutions[@]}" <<<"$1"; }
_kubernetes() { _demo "$(adapt "$1")"; }
_file() { adapt "$1" >"$2"; }

# The reader's workstation is n1. Its working directory looks like the source tree, but has its own dist.
mkdir -p "$BED/work/dist/charts" && cd "$BED/work" || exit
ln -s "$source_tree/k8s" .
cp "$BED/admin.conf" kubeconfig
export KUBECONFIG=$PWD/kubeconfig HELM_CONFIG_HOME=$BED/helm HELM_CACHE_HOME=$BED/helm PATH=$BIN:$source_tree/bin:$PATH
shopt -s expand_aliases
kubectl() { "$testbed/bed.sh" in 1 kubectl "$@"; }
helm() { "$testbed/bed.sh" in 1 helm "$@"; }
# Only the push runs on n1, because the build may need the host's network.
make() {
  if [ "$1" = push ]; then set -- "$testbed/bed.sh" in 1 make "$@"; else set -- env make "$@"; fi
  "$@" -C "$source_tree" --no-print-directory OUT="$PWD/dist"
}
start_registry "$PWD/dist/charts"

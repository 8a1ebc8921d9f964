#!/usr/bin/env bash
# Collects everything that the testbed runs in BIN (.cache/k8s): Kubernetes, the CSI sidecars, a DNS
# server, and all images. Kubernetes and Helm come from conda-forge. The modules here use the same library
# versions as ../go.mod, so that client-go is compiled only once.
set -euo pipefail
cd "$(dirname "$0")"
go=${GO:-go} root=$(cd ../.. && pwd)
export BIN=${BIN:-$root/.cache/k8s} CGO_ENABLED=0

# in_module DIR ARGS…: runs go in one of the standalone modules here.
in_module() { local dir=$1; shift; (cd "$dir" && GOWORK=off GOGC=400 "$go" "$@"); }
# build DIR PACKAGE FLAGS…: builds a binary unless it exists. Remove BIN after changing versions.
build() {
  local dir=$1 package=$2 name=${2##*/}; shift 2
  [ "$name" != . ] || name=coredns
  [ -x "$BIN/$name" ] || in_module "$dir" build -trimpath -ldflags "-s -w $*" -o "$BIN/$name" "$package"
}
mkdir -p "$BIN/images"
parts=(kube-apiserver kube-controller-manager kube-proxy kube-scheduler kubectl kubelet helm)
if [ ! -x "$BIN/helm" ]; then
  micromamba create -y -q -p "$BIN/conda" -c conda-forge kubernetes kubernetes-helm
  cp "${parts[@]/#/$BIN/conda/bin/}" "$BIN/"
  rm -rf "$BIN/conda"
fi
build dns .
build .. github.com/kubernetes-csi/csi-test/v5/cmd/csi-sanity
in_module "$root" build -trimpath -ldflags "-s -w" -o "$BIN/" ./test/demo/bednodes ./test/lab/labctl
[ -x "$BIN/versitygw" ] || in_module "$root/test/s3/server" build -trimpath -o "$BIN/versitygw" github.com/versity/versitygw/cmd/versitygw
in_module ../image build -o "$BIN/image" .
image() { "$BIN/image" wrap -out "$BIN/images" "$@"; }
sidecars=$(in_module sidecars list tool)
for p in $sidecars; do
  build sidecars "$p"
  name=${p##*/} module=${p%/cmd/*}
  [ "$BIN/images/$name.tar" -nt "$BIN/$name" ] || image -name "registry.k8s.io/sig-storage/$name:$(in_module sidecars list -m -f '{{.Version}}' "$module")" "$BIN/$name"
done
[ "$BIN/images/kube-scheduler.tar" -nt "$BIN/kube-scheduler" ] ||
  image -name "registry.k8s.io/kube-scheduler:$(sed -n 's/^  newTag: //p' ../deploy/scheduler/kustomization.yaml)" "$BIN/kube-scheduler" "$(ldd /bin/sh | grep -o '/[^ ]*/ld-linux[^ ]*')"
for p in pause app ledger; do
  (cd .. && "$go" build -trimpath -ldflags "-s -w" -o "$BIN/$p" "./testbed/$p")
  image -name "localhost/$p:1" "$BIN/$p"
done
upstream/build.sh
cp "$root"/dist/images/*.tar "$BIN/images/"
PATH=$BIN:$PATH ../deploy/package.sh "$BIN/charts" 0.0.0 dev

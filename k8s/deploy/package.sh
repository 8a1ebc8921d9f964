#!/usr/bin/env bash
# package.sh DIR VERSION TAG [REGISTRY]: writes the operator as one manifest, holdfast.yaml, and the Helm
# charts with their index, which makes DIR a chart repository. Requires helm and kubectl.
set -euo pipefail
[ $# -ge 3 ] || { sed -n '2,3s/^# //p' "$0" >&2; exit 2; }
mkdir -p "$1"
out=$(cd "$1" && pwd) version=$2 tag=$3 registry=${4:-}
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

manifest() { kubectl kustomize "$1" | sed -E "s|image: (holdfast-[a-z]+):dev|image: ${registry:+$registry/}\1:$tag|"; }
manifest operator >"$out/holdfast.yaml"
manifest migration >"$out/holdfast-import.yaml"

cp -r charts/* "$work"
mkdir "$work"/{linstor-operator/{crds,files},linbit-sds/files,linstor/{charts,files}}
# Helm never deletes the CRDs in crds/. This protects the database, which is stored in custom resources.
cp crds/piraeus.io_*.yaml database/chunks.yaml "$work/linstor-operator/crds"
cp operator/{operator,rbac,storageclasses,uninstall}.yaml "$work/linstor-operator/files"
cp scheduler/{config,rbac,scheduler}.yaml "$work/linstor/files"
cp charts/linstor-operator/templates/uninstall-check.yaml "$work/linbit-sds/templates"
sed -i "s|^  registry: \"\"$|  registry: \"$registry\"|" "$work/linstor-operator/values.yaml"
for dir in monitoring monitoring-with-api-tls; do manifest $dir >"$work/linbit-sds/files/$dir.yaml"; done
helm package --version "$version" --app-version "$tag" -d "$work/linstor/charts" "$work/linstor-operator" >/dev/null
helm package --version "$version" --app-version "$tag" -d "$out" "$work"/* >/dev/null
helm repo index "$out"

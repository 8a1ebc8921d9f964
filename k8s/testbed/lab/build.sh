#!/usr/bin/env bash
# Builds the images and charts twice, as versions "old" and "new", into BIN/lab.
set -euo pipefail
cd "$(dirname "$0")/../../.."
BIN=${BIN:-$PWD/.cache/k8s}
for build in old new; do
  PATH=$BIN:$PATH make --no-print-directory images charts TAG=$build VERSION=0.0.0-$build REGISTRY=10.77.0.1:5000/storage OUT="$BIN/lab/$build" >/dev/null
done

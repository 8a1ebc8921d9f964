#!/usr/bin/env bash
# Builds the images and charts twice, as versions "old" and "new", into BIN/lab.
set -euo pipefail
cd "$(dirname "$0")/../../.."
BIN=${BIN:-$PWD/.cache/k8s}
command -v qemu-system-x86_64 >/dev/null || { echo "k8s-lab: install qemu-system-x86_64" >&2; exit 1; }
[ -e "${HOLDFAST_LAB_MODULES:-}/drbd.ko" ] || { echo "k8s-lab: set HOLDFAST_LAB_MODULES to a directory with DRBD 9 for the lab's kernel" >&2; exit 1; }
for build in old new; do
  PATH=$BIN:$PATH make --no-print-directory images charts TAG=$build VERSION=0.0.0-$build REGISTRY=10.77.0.1:5000/storage OUT="$BIN/lab/$build" >/dev/null
done

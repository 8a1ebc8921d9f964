#!/usr/bin/env bash
# lab.sh [STEP…]: the shipped images on real DRBD, LVM and udev, in virtual machines. Runs the numbered steps in lab/, or those named.
set -euo pipefail
cd "$(dirname "$0")"
export PATIENCE=${PATIENCE:-900} # the machines may be emulated
. lab/lib.sh
[ $# != 0 ] || set -- lab/[0-9]*.sh
for file in "$@"; do . "$file"; done

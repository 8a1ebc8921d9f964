#!/usr/bin/env bash
# lab.sh [STEP…]: tests the shipped images with real DRBD, LVM and udev in virtual machines. Runs the given steps, or all numbered steps in lab/.
set -euo pipefail
cd "$(dirname "$0")"
export WAIT_TIMEOUT=${WAIT_TIMEOUT:-900} # the virtual machines may be emulated
. lab/lib.sh
[ $# != 0 ] || set -- lab/[0-9]*.sh
for file in "$@"; do . "$file"; done

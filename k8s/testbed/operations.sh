#!/usr/bin/env bash
# operations.sh [STEP…]: scenario for the routine work of an administrator who has only kubectl, on volumes without
# replication. Runs the given steps, or all steps in operations/.
set -euo pipefail
cd "$(dirname "$0")"
. operations/lib.sh
[ $# != 0 ] || set -- operations/[0-9]*.sh
for file in "$@"; do . "$file"; done

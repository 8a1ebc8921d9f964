# shellcheck shell=bash
# The installation without the operator. The nodes have no LVM, so the pool is a directory.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

substitutions+=(-e 's|worker-1 10.0.0.1|n2 10.77.0.2|' -e 's|lvmthin worker-1 data vg/thin|filethin n2 data /var/lib/linstor-pools|')
unset -f linstor

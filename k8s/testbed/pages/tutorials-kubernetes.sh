# shellcheck shell=bash
# The tutorial, on the lab's virtual machines with real DRBD and LVM.
export WAIT_TIMEOUT=${WAIT_TIMEOUT:-900} # the virtual machines may be emulated
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# n1 has neither DRBD nor a disk, and no node can pull nginx.
substitutions+=(
  -e 's|/dev/sdb|/dev/vdb|' -e "s|--timeout=3m|--timeout=${wait_timeout}s|"
  -e 's/^\( *\)\(storagePools\|containers\):/\1nodeSelector: {lab: vm}\n&/'
  -e "s|image: nginx|image: $registry/holdfast-satellite:1\n        command: [sleep, infinity]|"
  # The virtual machines boot once their images are available.
  -e 's|^make push .*|& \&\& boot_nodes|'
)

boot_nodes() { "$testbed/lab/vms.sh" up "$registry"/holdfast-{satellite,csi,ha}:1; }
running_on() { k get pod -l app=web --field-selector status.phase=Running -o jsonpath='{.items[*].spec.nodeName}'; }
volume_is_in_sync() { [ "$("$testbed/lab/vms.sh" in 2 'drbdsetup status' | grep -c 'disk:UpToDate')" = 3 ]; }
power_off_node_of_pod() { failed=$(running_on) && "$testbed/lab/vms.sh" off "${failed#n}"; }
pod_has_moved() { [[ $(running_on) == n[^${failed#n}] ]]; }
power_on_node() { "$testbed/lab/vms.sh" on "${failed#n}"; }
volume_is_gone() {
  local n
  for n in 2 3 4; do "$testbed/lab/vms.sh" in $n 'lvs >/run/lvs && ! grep pvc- /run/lvs' || return; done
}

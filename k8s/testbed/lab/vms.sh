#!/usr/bin/env bash
# Adds the lab's virtual machines n2, n3 and n4 to a cluster of bed.sh, whose node n1 keeps the control plane.
#   vms.sh up IMAGE…       boots and joins them, with these images preloaded from the registry on n1
#   vms.sh in 2 SCRIPT     runs a shell script on n2
#   vms.sh off 2, on 2     powers n2 off or on
#   vms.sh down            stops the virtual machines
set -euo pipefail
cd "$(dirname "$0")/.."
. ./lib.sh
memory_mib=3072

lab() { curl -sS --fail-with-body --unix-socket "$BED/lab.sock" --data-binary "${2:-}" "http://lab/$1"; }

# disk IMAGE…: builds one disk image for all virtual machines, with their software and containerd's store. Unpacking images
# on an emulated processor would take minutes.
disk() {
  local d=$BED/disk n image
  truncate -s 8G "$d.img"; mkfs.ext4 -q "$d.img"; mkdir "$d"; mount -o loop "$d.img" "$d"
  tar -C "$d" -xf "$(lab packages 'containerd containernetworking-plugins nftables runc')"
  cp "$BIN"/{kubelet,kube-proxy} "$d/usr/bin"
  for n in 2 3 4; do ./bed.sh config $n "/k8s/n$n"; cp -r "$BED/n$n" "$d"; done
  cp "$BED"/*.conf lab/boot.sh "$d"
  local enter=(nsenter -t "$(cat "$BED/n1/init")" -n) socket=$BED/disk.sock
  "${enter[@]}" "$d/usr/bin/containerd" -c /dev/null --root "$d/root" --state "$BED/disk.state" -a "$socket" >"$BED/disk.log" 2>&1 &
  until_ok ctr -a "$socket" version
  for image in pause ledger; do ctr -a "$socket" -n k8s.io images import "$BIN/images/$image.tar" >/dev/null; done
  for image in "$BIN"/upstream/images/*.tar; do ctr -a "$socket" -n k8s.io images import "$image" >/dev/null; done
  for image in "$@"; do "${enter[@]}" ctr -a "$socket" -n k8s.io images pull --plain-http "$image" >/dev/null; done
  kill $!; wait $! || true
  umount "$d"
}

on() {
  lab "$1/on"
  lab "$1/run" 'mkdir -p /k8s; mount -o noatime /dev/disk/by-id/virtio-extra /k8s; bash /k8s/boot.sh'
}

join() {
  # The satellite's module loader has to load DRBD.
  lab "$1/run" 'rm /etc/lab-modules; sync'
  lab "$1/off"
  lab "$1/extend?memory=$memory_mib" "$BED/disk.img"
  on "$1"
  until_ok await "node/n$1" --for=condition=Ready
}

up() {
  local namespace n joining=()
  (cd ../.. && exec setsid "$BIN/labctl" serve "$BED/lab.sock" >"$BED/lab.log" 2>&1 </dev/null) &
  echo $! >"$BED/lab.pid"
  until [ -S "$BED/lab.sock" ]; do kill -0 $! 2>/dev/null || fail "the lab did not start: $(cat "$BED/lab.log")"; sleep 1; done
  disk "$@"
  lab 1/off # node n1 takes over the name and address of this virtual machine
  namespace=$(lab namespace)
  ip -n "$namespace" link add bed type veth peer name lab netns "$(cat "$BED/n1/init")"
  ip -n "$namespace" link set bed master br0 up
  ./bed.sh in 1 ip link set lab master eth0 up
  for n in 2 3 4; do join $n & joining+=($!); done
  for n in "${joining[@]}"; do wait "$n"; done
}

down() {
  local pid
  ! mountpoint -q "$BED/disk" || { pkill -f "^$BED/disk/" || true; umount -l "$BED/disk"; }
  pid=$(cat "$BED/lab.pid" 2>/dev/null) && kill "$pid" 2>/dev/null || return 0
  until_ok test ! -d "/proc/$pid"
}

case ${1:-} in
up) shift; up "$@" ;;
in) lab "$2/run" "$3" ;;
off) lab "$2/off" ;;
on) on "$2" ;;
down) down ;;
*) sed -n '2,6s/^# //p' lab/vms.sh; exit 2 ;;
esac

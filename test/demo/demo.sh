#!/usr/bin/env bash
# Runs a demo cluster on this host: a real controller, and real satellites on simulated hosts.
#   demo.sh up      starts four nodes and shows a node failure; as root, it also mounts and restores a real volume
#   demo.sh up 100  the same with 100 nodes, and without the real volume
#   demo.sh start   only starts the cluster of four nodes, for tests
#   demo.sh down    removes what the other commands have created, and nothing else
set -euo pipefail

here=$(cd "$(dirname "$0")/../.." && pwd)
default_dir=/var/tmp/holdfast-demo
dir=$(realpath -m "${HOLDFAST_DEMO_DIR:-$default_dir}")
marker=$dir/.holdfast-demo
port=${HOLDFAST_DEMO_PORT:-3370}
if ! [[ $port =~ ^[1-9][0-9]{3,4}$ ]] || [ "$port" -lt 1028 ] || [ "$port" -gt 65535 ]; then
  echo "demo: HOLDFAST_DEMO_PORT must be a number from 1028 to 65535, not '$port'" >&2; exit 1
fi
# Each satellite has its own loopback address, so they can share a port: 3366 by default.
satellite_port=${HOLDFAST_DEMO_SATELLITE_PORT:-$((port - 4))}
bin=$(realpath -m "${HOLDFAST_DEMO_BIN:-$here/bin}")
export HOLDFAST_DEMO_DIR=$dir LS_CONTROLLERS=127.0.0.1:$port LS_BEARER_TOKEN_FILE=$dir/auth.json PATH=$dir/bin:$PATH

stop_prefix=
[ "$dir" = "$default_dir" ] || stop_prefix=$(printf 'HOLDFAST_DEMO_DIR=%q ' "$dir")
steps=0
step() { printf '\n%d. %s\n' $((++steps)) "$*"; }
note() { printf '   %s\n' "$@"; }
die() { printf 'demo: %s\n' "$1" >&2; shift; for l in "$@"; do printf '      %s\n' "$l" >&2; done; exit 1; }
show() { note "\$ $*"; "$@" | sed 's/^/   /'; }
quiet() { local out; out=$("$@" 2>&1) || die "'$*' failed; clean up with 'make demo-down'" "$out"; }
taken() { (exec 3<>"/dev/tcp/$1/$2") 2>/dev/null; }

# The directory names the processes to stop, and any user can create it in /var/tmp.
check_owner() {
  [ ! -L "$default_dir" ] || [ "$dir" != "$(realpath -m "$default_dir")" ] || die "$default_dir is a symbolic link" "Remove it, or set HOLDFAST_DEMO_DIR to another directory."
  [ ! -e "$dir" ] || [ -O "$dir" ] || die "$dir belongs to another user" "Run the command as that user, or set HOLDFAST_DEMO_DIR to another directory."
}

check() {
  check_owner
  for b in holdfast holdfast-controller holdfast-satellite holdfast-demo; do
    [ -x "$bin/$b" ] || die "$bin/$b is missing" "Run 'make demo', which builds it first."
  done
  [ -e "$dir" ] && [ ! -e "$marker" ] && die "$dir exists and is not from a demo" "Move it, or set HOLDFAST_DEMO_DIR to another directory."
  [ -e "$marker" ] && die "an earlier demo still exists ($dir)" "Remove it with '${stop_prefix}make demo-down' and try again."
  taken 127.0.0.1 "$port" && die "port $port is already in use" "Stop the process that uses it ('ss -ltnp' shows it), or set HOLDFAST_DEMO_PORT to another port."
  taken 127.0.10.1 "$satellite_port" && die "port $satellite_port is already in use" "Set HOLDFAST_DEMO_SATELLITE_PORT to another port."
  return 0
}

start() { # name, command...
  local name=$1; shift
  "$@" </dev/null >"$dir/$name.log" 2>&1 &
  echo "$! $(readlink -f "$1")" >"$dir/$name.pid"
}

wait_for() { # what, command...
  local what=$1 deadline=$((SECONDS + 30)); shift
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] || die "timed out waiting for $what" "See the logs in $dir, then clean up with 'make demo-down'."
    sleep 0.05
  done
}

start_controller() { # name of the process, directory, address
  mkdir -p "$2/etc" "$2/log"
  printf '[http]\nlisten_addr = "%s"\nport = %s\n[db]\npath = "%s/holdfast.db"\n[access]\ntoken_file = "%s/auth.json"\n' "$3" "$port" "$2" "$2" >"$2/etc/linstor.toml"
  # A demo on another port must not take the default HTTPS port from a real controller.
  [ "$port" = 3370 ] || printf '[https]\nenabled = false\n' >>"$2/etc/linstor.toml"
  start "$1" "$bin/holdfast-controller" -c "$2/etc" --logs "$2/log"
  wait_for "the controller" holdfast node list
}

write_env() {
  {
    printf 'export %s=%q\n' HOLDFAST_DEMO_DIR "$dir" LS_CONTROLLERS "$LS_CONTROLLERS" \
      LS_BEARER_TOKEN_FILE "$LS_BEARER_TOKEN_FILE" DEMO_S3 "$(cat "$dir/s3")"
    printf 'export PATH=%q:"$PATH"\n' "$dir/bin"
  } >"$dir/env"
}

healthy() { [ "$(holdfast --no-color resource list -r demo | grep -c ' Ok .*UpToDate')" = 3 ]; }

start_cluster() { # number of nodes
  check
  mkdir -p "$(dirname "$dir")"; mkdir -m 700 "$dir" "$dir/bin"; touch "$marker"
  ln -s "$bin"/holdfast{,-controller,-satellite,-demo} "$dir/bin/"; ln -s holdfast "$dir/bin/linstor"
  start_controller controller "$dir" 127.0.0.1
  start nodes "$bin/holdfast-demo" serve -nodes "$1" -port "$satellite_port"
  wait_for "the simulated nodes" test -e "$dir/nodes"
  write_env
  while read -r node address; do
    quiet holdfast node create "$node" "$address" --port "$satellite_port"
    quiet holdfast node set-property "$node" Aux/holdfast/simulated true
    for pool in data fast; do quiet holdfast storage-pool create lvmthin "$node" $pool $pool/thin; done
  done <"$dir/nodes"
  quiet holdfast resource-group create replicated --place-count 3 --storage-pool data
  quiet holdfast volume-group create replicated
  quiet holdfast resource-group spawn-resources replicated demo 1G --definition-only
  quiet holdfast resource create alpha bravo charlie demo --storage-pool data
  wait_for "the replicas of demo" healthy
}

expect_data() { # node, the output of the last write
  local data; data=$(holdfast-demo read "$1" demo)
  [[ $2 == *"\"$data\""* ]] || die "the disk of $1 holds '$data', which is not the last write" "$2"
  note "Checked in the simulator: the disk of $1 holds \"$data\"."
}

show_failover() {
  local written
  step "Write to the volume on alpha, then cut alpha's power (simulated)"
  written=$(show holdfast-demo use alpha demo); echo "$written"
  show holdfast-demo fail-node alpha
  expect_data bravo "$written"
  step "Continue on bravo, then let alpha catch up (simulated)"
  written=$(show holdfast-demo use bravo demo); echo "$written"
  show holdfast-demo start-node alpha
  wait_for "the resync of alpha" healthy
  expect_data alpha "$written"
  quiet holdfast-demo release bravo demo
  show holdfast status
}

real=$dir/real
real_node=this-host

# real_pool gives the pool reflinks if it can, because only then does a snapshot work on a mounted volume.
real_pool() {
  mkdir "$real/pool"
  command -v mkfs.xfs >/dev/null && fallocate -l 512M "$real/pool.img" && mkfs.xfs -q -K -m reflink=1 "$real/pool.img" &&
    mount -o loop "$real/pool.img" "$real/pool" || rm -f "$real/pool.img"
}

start_real_node() {
  local address=127.0.9.1
  mkdir -p "$real/etc"
  real_pool
  printf '[satellite]\nwrite_token = false\n' >"$real/etc/linstor_satellite.toml"
  start real-satellite "$bin/holdfast-satellite" -c "$real/etc" --logs "$real/log" \
    --bind-address $address --port "$satellite_port"
  wait_for "the satellite" taken $address "$satellite_port"
  quiet holdfast node create $real_node $address --port "$satellite_port"
  quiet holdfast storage-pool create filethin $real_node files "$real/pool"
  quiet holdfast resource-group create real --place-count 1 --storage-pool files --layer-list storage
}

real_volume() {
  local mnt=$real/mnt
  export HOLDFAST_SATELLITE_STATE_DIRECTORY=$real/state
  start_real_node
  show holdfast volume create files 128M --group real
  # With DRBD, this host could otherwise be chosen as a peer of the simulated nodes.
  [ ! -e /proc/drbd ] || quiet holdfast node set-property $real_node AutoplaceTarget false
  show holdfast volume mount files "$mnt"
  for n in 1 2 3; do head -c 8M /dev/urandom >"$mnt/file$n"; done
  (cd "$mnt" && sha256sum file?) >"$real/checksums"
  note "Wrote three files with 8 MiB of random data each."
  [ -e "$real/pool.img" ] || show holdfast volume unmount files
  note '$ holdfast snapshot create files before'; quiet holdfast snapshot create files before
  [ -e "$real/pool.img" ] || show holdfast volume mount files "$mnt"
  show rm "$mnt"/file?
  show holdfast volume unmount files
  show holdfast snapshot restore files before --yes
  show holdfast volume mount files "$mnt"
  (cd "$mnt" && show sha256sum --check "$real/checksums")
  printf 'export HOLDFAST_SATELLITE_STATE_DIRECTORY=%q\n' "$real/state" >>"$dir/env"
  touch "$real/done"
}

show_real() {
  step "Create a volume on this host, delete its files, and restore them from a snapshot (real)"
  if [ "$(id -u)" != 0 ] || ! losetup -f >/dev/null 2>&1 || ! command -v mkfs.ext4 >/dev/null; then
    note "Skipped: this step needs root, loop devices and mkfs.ext4."
  elif ! "$0" real 2>"$dir/real.log"; then
    note "This step failed."
    real_failed=yes
  fi
  if grep -qs '^version: 9' /proc/drbd; then
    note "This host has DRBD 9, but replication needs one kernel per node, so the demo does not use it."
  else
    note "Real replication needs several hosts with DRBD 9, which is not loaded on this host."
  fi
}

# release_real unmounts and detaches only the loop devices whose image is in the demo's own directory.
release_real() {
  local image dev
  for image in "$real"/pool/*.img "$real/pool.img"; do
    [ -f "$image" ] || continue
    for dev in $(losetup --noheadings --output NAME --associated "$image"); do
      while findmnt -S "$dev" >/dev/null; do
        umount "$dev" || die "cannot unmount $dev" "Leave its directory, stop what uses it, and run '${stop_prefix}make demo-down' again."
      done
      [ -z "$(losetup --associated "$image")" ] || losetup -d "$dev" || true # it may just have detached itself
    done
  done
}

# login_link puts the token into the URL's fragment, which browsers send neither to servers nor as a referrer.
login_link() {
  local token
  token=$(holdfast token create 'demo login link' --address 127.0.0.1 --expires "$(date -d '2 days' +%F)" | tail -1)
  echo "http://127.0.0.1:$port/web/login#token=$token"
}

up() { # number of nodes, or nothing
  local nodes=${1:-4} link real_failed=
  [[ $nodes =~ ^[1-9][0-9]*$ ]] && [ "$nodes" -ge 3 ] || die "the demo needs at least 3 nodes, not '$nodes'"
  step "Start a controller and $nodes nodes, and create a volume with three replicas (simulated)"
  note "The controller and the satellites are real. The hosts, with their disks, LVM and DRBD, are simulated."
  start_cluster "$nodes"
  show holdfast resource list
  show_failover
  [ -n "$1" ] || show_real
  link=$(login_link)
  cat <<EOT

The demo cluster is running.

Web UI:  $link
Shell:   . $(printf %q "$dir/env")
Try:     holdfast volume create db 10G --group replicated
         holdfast-demo fail-node bravo
         holdfast status
Stop:    ${stop_prefix}make demo-down
EOT
  [ -z "$real_failed" ] || die "the real volume failed:" "$(cat "$dir/real.log")" "The simulated nodes are not affected."
  [ ! -e "$real/done" ] || cat <<EOT

The real volume 'files' is mounted on $real/mnt. Write to it, and its charts in the web UI show that I/O.
The demo does not survive a reboot. To keep data on this host, stop it and see docs/tutorials/one-host.md.
EOT
}

# stop_one stops a process only if it is still the binary that the demo started.
stop_one() {
  local pid exe; read -r pid exe <"$1"
  local now; now=$(readlink "/proc/$pid/exe" 2>/dev/null || true)
  # A binary that has been rebuilt since shows as deleted.
  [ "${now% (deleted)}" = "$exe" ] || return 0
  kill "$pid" 2>/dev/null || return 0
  for _ in $(seq 1 500); do [ -e "/proc/$pid/exe" ] || return 0; sleep 0.02; done
  kill -9 "$pid" 2>/dev/null || true
}

down() {
  check_owner
  [ -e "$dir" ] || { echo "There is no demo."; return; }
  [ -e "$marker" ] || die "$dir is not from a demo; it is not removed"
  # The satellite would attach the devices again.
  for p in "$dir"/*.pid; do [ -e "$p" ] && stop_one "$p"; done
  if command -v losetup >/dev/null && [ "$(id -u)" = 0 ]; then release_real; fi
  rm -rf "$dir"
  echo "Removed the demo's processes, devices and files."
}

case ${1:-} in
  up) up "${2:-}" ;;
  start) start_cluster 4 ;;
  real) real_volume ;;
  down) down ;;
  *) die "usage: demo.sh up [NODES] | start | down" ;;
esac

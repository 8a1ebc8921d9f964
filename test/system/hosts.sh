# shellcheck shell=bash
# Containers with systemd and sshd, named n1, n2 and so on, on a private network. Source this file as root.
# They share the host's kernel, so they have loop devices, but neither LVM nor DRBD.

cache=${XDG_CACHE_HOME:-$HOME/.cache}/holdfast-system
run=${HOLDFAST_SYSTEM_DIR:-/var/tmp/holdfast-system}
net=$(basename "$run")
packages=systemd,systemd-sysv,dbus,openssh-server,lvm2,thin-provisioning-tools,udev,kmod,iproute2,procps,e2fsprogs,curl,jq,python3
image=$cache/$(cksum <<<"$packages" | cut -d' ' -f1)

address() { echo "10.78.0.${1#n}"; }

# retry SECONDS COMMAND... repeats a command until it succeeds. Only the last attempt prints its output.
retry() {
  local deadline=$((SECONDS + $1)); shift
  while ((SECONDS < deadline)); do "$@" >/dev/null 2>&1 && return; sleep 1; done
  "$@"
}

# on HOST SCRIPT runs a script as root, and stops at its first failing command.
on() {
  local init
  init=$(pgrep -P "$(cat "$run/$1/pid")" -x systemd) || return
  nsenter -a -t "$init" env -i HOME=/root PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive \
    bash -e -o pipefail -c "cd; $2"
}

build_image() {
  [ ! -d "$image" ] || return 0
  rm -rf "$image.new"; mkdir -p "$cache"
  mmdebstrap --quiet --variant=minbase --include="$packages" bookworm "$image.new" \
    "${HOLDFAST_LAB_MIRROR:-http://deb.debian.org}/debian"
  mkdir -p "$image.new/root/.ssh"
  chroot "$image.new" ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
  cp "$image.new"/root/.ssh/{id_ed25519.pub,authorized_keys}
  printf '%s\n' 'StrictHostKeyChecking no' 'LogLevel ERROR' >"$image.new/root/.ssh/config"
  mv "$image.new" "$image"
}

# create_hosts HOST... starts new hosts. The array nspawn_options may hold further options for them.
create_hosts() {
  local n peer
  build_image
  ip netns add "$net"
  ip -n "$net" link add name switch up type bridge
  for n; do
    mkdir -p "$run/$n"
    cp -a "$image" "$run/$n/root"
    echo "$n" >"$run/$n/root/etc/hostname"
    { echo '127.0.0.1 localhost'; for peer; do echo "$(address "$peer") $peer"; done; } >"$run/$n/root/etc/hosts"
    ip netns add "$net-$n"
    ip -n "$net" link add name "$n" up master switch type veth peer name eth0 netns "$net-$n"
    ip -n "$net-$n" address add "$(address "$n")/24" dev eth0
    ip -n "$net-$n" link set eth0 up
    ip -n "$net-$n" link set lo up
    power_on "$n"
  done
}

power_on() {
  local device hierarchy devices=()
  for device in /dev/loop*; do devices+=("--bind=$device"); done
  (
    # Each systemd needs its own cgroup, and the host may have no systemd that would create it.
    for hierarchy in /sys/fs/cgroup{,/systemd,/unified}; do
      [ -e "$hierarchy/cgroup.procs" ] || continue
      mkdir -p "$hierarchy/$net-$1"
      echo "$BASHPID" >"$hierarchy/$net-$1/cgroup.procs"
    done
    exec systemd-nspawn --quiet --boot --register=no --keep-unit --console=passive --link-journal=no \
      --machine="$net-$1" --directory="$run/$1/root" --network-namespace-path="/run/netns/$net-$1" \
      "${devices[@]}" "${nspawn_options[@]}"
  ) </dev/null >"$run/$1/console" 2>&1 &
  echo $! >"$run/$1/pid"
  retry 120 on "$1" 'systemctl is-active -q ssh' || { cat "$run/$1/console"; return 1; }
}

# power_off HOST kills all processes of a host without a shutdown.
power_off() {
  local pid
  pid=$(cat "$run/$1/pid" 2>/dev/null) || return 0
  pkill -KILL -P "$pid" -x systemd || true
  retry 30 test ! -e "/proc/$pid/exe"
  rm "$run/$1/pid"
  find /sys/fs/cgroup{,/systemd,/unified}/"$net-$1" -depth -type d -delete 2>/dev/null || true
}

destroy_hosts() {
  local dir file
  for dir in "$run"/n[0-9]; do
    [ -d "$dir" ] || continue
    power_off "${dir##*/}"
    find "$dir/root/srv" -name '*.img' | while read -r file; do
      losetup --noheadings --output NAME --associated "$file" | xargs -r losetup --detach
    done
    ip netns delete "$net-${dir##*/}" || true
    rm -rf --one-file-system "$dir"
  done
  ip netns delete "$net" 2>/dev/null || true
}

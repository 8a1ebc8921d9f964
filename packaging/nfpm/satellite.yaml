name: holdfast-satellite
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: admin
priority: optional
maintainer: Holdfast maintainers <maintainers@holdfast-storage.invalid>
homepage: https://github.com/holdfast-storage/holdfast
license: Apache-2.0
description: |
  Satellite of the Holdfast storage cluster
  Creates and monitors the volumes of the local node.
conflicts: [linstor-satellite]
provides: [linstor-satellite]
overrides:
  # "replaces" is omitted for rpm, where a system update would replace LINSTOR automatically.
  deb:
    replaces: [linstor-satellite]
    depends: [util-linux, lvm2, udev, kmod, passwd]
    recommends: [drbd-utils, cryptsetup-bin, thin-provisioning-tools, e2fsprogs, xfsprogs]
    suggests: [zfsutils-linux, nvme-cli, smartmontools, bcache-tools, btrfs-progs]
  rpm:
    depends: [util-linux, lvm2, /usr/bin/udevadm, kmod, /usr/sbin/groupadd]
    recommends: [drbd-utils, cryptsetup, device-mapper-persistent-data, e2fsprogs, xfsprogs]
    suggests: [zfs, nvme-cli, smartmontools, bcache-tools]
# File modes are explicit, because the modes in a checkout depend on the user's umask.
contents:
  - src: bin/holdfast-satellite
    dst: /usr/sbin/holdfast-satellite
    file_info: {mode: 0755}
  # Incus runs LINSTOR's satellite with --version.
  - src: /usr/sbin/holdfast-satellite
    dst: /usr/share/linstor-server/bin/Satellite
    type: symlink
  - src: packaging/systemd/holdfast-satellite.service
    dst: /usr/lib/systemd/system/holdfast-satellite.service
    file_info: {mode: 0644}
  - src: packaging/systemd/holdfast-docker.service
    dst: /usr/lib/systemd/system/holdfast-docker.service
    file_info: {mode: 0644}
  - src: packaging/systemd/holdfast-tlshd.service
    dst: /usr/lib/systemd/system/holdfast-tlshd.service
    file_info: {mode: 0644}
  - src: packaging/systemd/linstor-satellite.service
    dst: /usr/lib/systemd/system/linstor-satellite.service
    file_info: {mode: 0644}
  # Drivers ask whether the LINSTOR unit is active. The dependency is not in the unit file, because a migration
  # installs that file next to LINSTOR's own unit.
  - src: ../linstor-satellite.service
    dst: /usr/lib/systemd/system/holdfast-satellite.service.wants/linstor-satellite.service
    type: symlink
  - src: docs/man/holdfast-satellite.8
    dst: /usr/share/man/man8/holdfast-satellite.8
    file_info: {mode: 0644}
  - src: packaging/examples/linstor_satellite.toml
    dst: /usr/share/doc/holdfast-satellite/examples/linstor_satellite.toml
    file_info: {mode: 0644}
  - src: packaging/examples/volume.fio
    dst: /usr/share/doc/holdfast-satellite/examples/volume.fio
    file_info: {mode: 0644}
  - src: packaging/examples/snapshot-hooks/postgresql
    dst: /usr/share/doc/holdfast-satellite/examples/snapshot-hooks/postgresql
    file_info: {mode: 0644}
  - src: packaging/examples/snapshot-hooks/qemu-guest-agent
    dst: /usr/share/doc/holdfast-satellite/examples/snapshot-hooks/qemu-guest-agent
    file_info: {mode: 0644}
  - src: LICENSE
    dst: /usr/share/doc/holdfast-satellite/copyright
    file_info: {mode: 0644}
  - dst: /etc/linstor
    type: dir
    file_info: {mode: 0755}
scripts:
  postinstall: packaging/scripts/satellite-postinstall.sh
  preremove: packaging/scripts/satellite-preremove.sh
  postremove: packaging/scripts/satellite-postremove.sh
rpm:
  # A fixed build host makes the package reproducible.
  buildhost: holdfast

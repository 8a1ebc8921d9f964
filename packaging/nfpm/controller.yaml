name: holdfast-controller
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: admin
priority: optional
maintainer: Holdfast maintainers <maintainers@holdfast-storage.invalid>
homepage: https://github.com/holdfast-storage/holdfast
license: Apache-2.0
description: |
  Controller of the Holdfast storage cluster
  Keeps the state of the cluster and serves its REST API.
conflicts: [linstor-controller]
provides: [linstor-controller]
# Not for rpm, where an update of the whole system would exchange the programs.
overrides:
  deb:
    replaces: [linstor-controller]
recommends: [holdfast-client]
# Modes are given, because those of a checkout depend on its user.
contents:
  - src: bin/holdfast-controller
    dst: /usr/sbin/holdfast-controller
    file_info: {mode: 0755}
  # Upstream's program for exports of the database.
  - src: /usr/sbin/holdfast-controller
    dst: /usr/share/linstor-server/bin/linstor-database
    type: symlink
  - src: packaging/systemd/holdfast-controller.service
    dst: /usr/lib/systemd/system/holdfast-controller.service
    file_info: {mode: 0644}
  - src: packaging/systemd/linstor-controller.service
    dst: /usr/lib/systemd/system/linstor-controller.service
    file_info: {mode: 0644}
  - src: packaging/examples/linstor.toml
    dst: /usr/share/doc/holdfast-controller/examples/linstor.toml
    file_info: {mode: 0644}
  - src: LICENSE
    dst: /usr/share/doc/holdfast-controller/copyright
    file_info: {mode: 0644}
  - dst: /etc/linstor
    type: dir
    file_info: {mode: 0755}
  - dst: /var/lib/linstor
    type: dir
    file_info: {mode: 0700}
scripts:
  postinstall: packaging/scripts/controller-postinstall.sh
  preremove: packaging/scripts/controller-preremove.sh
  postremove: packaging/scripts/controller-postremove.sh
rpm:
  # The same on every machine, so that the same commit gives the same package.
  buildhost: holdfast

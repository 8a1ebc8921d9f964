name: holdfast-client
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: admin
priority: optional
maintainer: Holdfast maintainers <maintainers@holdfast-storage.invalid>
homepage: https://github.com/holdfast-storage/holdfast
license: Apache-2.0
description: |
  Command-line client of the Holdfast storage cluster
  Can also be invoked as linstor and linstor-gateway.
conflicts: [linstor-client, linstor-gateway]
provides: [linstor-client, linstor-gateway]
# "replaces" is omitted for rpm, where a system update would replace LINSTOR automatically.
overrides:
  deb:
    replaces: [linstor-client, linstor-gateway]
# File modes are explicit, because the modes in a checkout depend on the user's umask.
contents:
  - src: bin/holdfast
    dst: /usr/bin/holdfast
    file_info: {mode: 0755}
  - src: /usr/bin/holdfast
    dst: /usr/bin/linstor
    type: symlink
  - src: /usr/bin/holdfast
    dst: /usr/bin/linstor-gateway
    type: symlink
  # The unit in LINSTOR's guide uses this path.
  - src: /usr/bin/holdfast
    dst: /usr/sbin/linstor-gateway
    type: symlink
  - src: internal/cli/completion/bash.sh
    dst: /usr/share/bash-completion/completions/holdfast
    file_info: {mode: 0644}
  - src: /usr/share/bash-completion/completions/holdfast
    dst: /usr/share/bash-completion/completions/linstor
    type: symlink
  - src: internal/cli/completion/zsh.sh
    dst: /usr/share/zsh/vendor-completions/_holdfast
    file_info: {mode: 0644}
  - src: internal/cli/completion/fish.sh
    dst: /usr/share/fish/vendor_completions.d/holdfast.fish
    file_info: {mode: 0644}
  - src: docs/man/holdfast.1
    dst: /usr/share/man/man1/holdfast.1
    file_info: {mode: 0644}
  - src: /usr/share/man/man1/holdfast.1
    dst: /usr/share/man/man1/linstor.1
    type: symlink
  - src: LICENSE
    dst: /usr/share/doc/holdfast-client/copyright
    file_info: {mode: 0644}
rpm:
  # A fixed build host makes the package reproducible.
  buildhost: holdfast

name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  release:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: write
      packages: write
    env:
      REGISTRY: ghcr.io/${{ github.repository_owner }}
      # The images of the other architectures keep Debian's drbd-utils.
      EXTRA_ARCHES: ${{ vars.DRBD_UTILS_ARCHES || 'amd64' }}
      APT_REPOSITORY: ${{ vars.DRBD_UTILS_REPOSITORY || 'https://packages.linbit.com/public/ proxmox-8 drbd-9' }}
      APT_KEY_URL: ${{ vars.DRBD_UTILS_KEY_URL || 'https://packages.linbit.com/package-signing-pubkey.asc' }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the version comes from the tag
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false
      - name: Install the tools that build the images of both architectures from Debian packages
        run: sudo apt-get update && sudo apt-get install -y mmdebstrap debian-archive-keyring arch-test qemu-user-static
      - name: Download the signing key of the repository with current drbd-utils
        run: curl -fsSL -o /tmp/drbd-utils.asc "$APT_KEY_URL"
      - name: Build packages, archives, images and charts
        run: make release REGISTRY="$REGISTRY" APT_REPOSITORY="$APT_REPOSITORY" APT_KEY=/tmp/drbd-utils.asc EXTRA_ARCHES="$EXTRA_ARCHES"
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - name: Push the images
        run: make push REGISTRY="$REGISTRY"
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          mapfile -t files < <(find dist dist/charts -maxdepth 1 -type f)
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." "${files[@]}"

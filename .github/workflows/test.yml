name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache-dependency-path: "**/go.sum"
      - run: make test
        env:
          CI: "" # as on a newcomer's host; the other job checks the skips

  full:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # The suite installs Debian packages, and needs privileges for loop devices, LVM and namespaces.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --volume /dev:/dev
    env:
      GOTOOLCHAIN: auto
    steps:
      - uses: actions/checkout@v4
      - name: Trust the checkout, which belongs to another user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Install micromamba, which provides kube-apiserver and Helm
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run

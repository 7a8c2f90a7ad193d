name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    # The tests compare with Debian's packages, and need root to create network namespaces.
    container:
      image: node:${{ matrix.node }}-bookworm
      options: --privileged --init
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24]
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/setup-go@v5
        with:
          go-version-file: packages/testing/testkit/peers/go-etcd/go.mod
      - run: bash .ci/run

name: CI

on:
  push:
    branches: [main]
  pull_request:
  # These two events run the drills, and search new seeds.
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(contains(fromJSON('["schedule", "workflow_dispatch"]'), github.event_name) && '["drills", "explore"]' || '["product", "harnesses"]') }}
    runs-on: ubuntu-latest
    # The tests compare with Debian's packages, and need root to create network namespaces.
    # .ci/run downloads the release's Node.js.
    container:
      image: node:26-bookworm
      options: --privileged --init
    timeout-minutes: ${{ matrix.part == 'drills' && 180 || matrix.part == 'explore' && 60 || 45 }}
    steps:
      - uses: actions/checkout@v4
        with:
          # The compatibility gate and the rolling upgrade build earlier releases from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          repository: etcd-io/raft
          ref: cdfbeed3149e6dd1c7881853d8ed5993ffcd6be2
          path: raft-testdata
          persist-credentials: false
      # The tests of the Raft core replay these scripts. The action cannot write outside the workspace.
      - run: mkdir -p ../shared && mv raft-testdata ../shared/
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/setup-go@v5
        with:
          go-version-file: packages/testing/testkit/peers/go-etcd/go.mod
      # The drills build Java clients.
      - uses: actions/setup-java@v5
        if: matrix.part == 'drills'
        with:
          distribution: temurin
          java-version: 25
      - run: bash .ci/run ${{ matrix.part }}

  platform:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # This runs first, so that npm start has to install and build.
      - name: npm start
        run: node scripts/platform/npm-start.mjs
      - run: npm run test:platform

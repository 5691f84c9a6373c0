# The Linux jobs run as root in privileged containers of Debian 12, because each node of a test cluster is a network namespace.
name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        node: ["26.9", "26"]
    container:
      image: node:${{ matrix.node }}-bookworm
      options: --privileged --init --shm-size 2g
    steps:
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

  # Only development works on macOS, which has no Corosync.
  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      - run: npm start -- --once
      - run: node --import tsx --conditions=@quorate/source test/guides/laptop.long.test.ts
      - run: npm run create -- "$RUNNER_TEMP/tickets"
      - run: cd "$RUNNER_TEMP/tickets" && npm test && npm run build

  test-all:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: node:26-bookworm
      options: --privileged --init --shm-size 2g
    steps:
      # test/upgrade builds the previous release from the history.
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
      - run: scripts/install-peers.sh
      - run: npm run test:all

  simulate:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v5
      # Each night has its own seeds.
      - run: npm run simulate -- --seeds 10000 --from "$((GITHUB_RUN_NUMBER * 10000))"

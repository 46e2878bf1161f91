# Each job only calls commands that also run on a developer's machine. docs/testing.md describes them.
name: ci

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch: # also runs the checks before a release

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # make stress compares with the target branch
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
      - run: make lint test
      - if: github.event_name == 'pull_request'
        run: make stress SINCE="origin/$GITHUB_BASE_REF"

  unit:
    if: github.event_name != 'schedule'
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
      - run: make unit

  # The fault and package tests make network namespaces, so they need root. The later steps need the programs that the gate installs.
  gate:
    if: github.event_name != 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build the earlier releases
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/setup-python@v6 # takes the version from .python-version
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo env "PATH=$PATH" .ci/run
      - if: ${{ !cancelled() }}
        run: sudo env "PATH=$PATH" make slow
      - if: ${{ !cancelled() && github.event_name == 'schedule' }}
        run: sudo env "PATH=$PATH" make -k soak vuln
      - if: ${{ !cancelled() && github.event_name == 'workflow_dispatch' }}
        run: sudo env "PATH=$PATH" make prerelease

name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: debian-12
            runner: ubuntu-24.04
            image: swift:6.3-bookworm
            command: .ci/run
          # The other systems only build and run the Swift tests.
          - name: ubuntu-24.04
            runner: ubuntu-24.04
            image: swift:6.3-noble
            command: deploy/test
          - name: debian-12-arm64
            runner: ubuntu-24.04-arm
            image: swift:6.3-bookworm
            command: deploy/test
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    container:
      image: ${{ matrix.image }}
      # The tests create network namespaces and mounts, and need killed nodes to be reaped.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # .ci/lint compares the list of exempt files with its history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/cache@v4
        with:
          path: |
            .build/repositories
            .build/venv*
          key: ${{ matrix.name }}-${{ hashFiles('Package.swift', 'deploy/*/*.txt', '.ci/*.txt') }}
      - run: mkdir -p .build && touch .build/warnings-as-errors
      - run: ${{ matrix.command }}
      - uses: actions/upload-artifact@v5
        if: failure()
        with:
          name: logs-${{ matrix.name }}
          include-hidden-files: true
          path: |
            .build/build.log
            .build/test-logs

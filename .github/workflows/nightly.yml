name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        run: echo "parts=$(.ci/nightly --list | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  part:
    name: ${{ matrix.part }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: swift:6.3-bookworm
      # The tests create network namespaces and mounts, and need killed nodes to be reaped.
      options: --privileged --init --tmpfs /tmp:exec
    env:
      PART: ${{ matrix.part }}
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build earlier commits.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/cache@v4
        with:
          path: |
            .build/repositories
            .build/variants/*/repositories
            .build/venv*
          key: ${{ matrix.part }}-${{ hashFiles('Package.swift', 'deploy/*/*.txt', '.ci/*.txt') }}
      # The builds of earlier commits link to the Swift runtime of the image.
      - if: matrix.part == 'operations'
        run: mkdir -p .build && swift --version >.build/swift.txt
      - if: matrix.part == 'operations'
        uses: actions/cache@v4
        with:
          path: .build/releases
          key: releases-${{ hashFiles('.build/swift.txt', 'Tests/System/Upgrade/builds.py') }}
      - run: .ci/nightly "$PART"
      - name: Show the result
        if: ${{ !cancelled() && hashFiles('.build/nightly-results.txt') != '' }}
        run: sed 's/^/    /' .build/nightly-results.txt >>"$GITHUB_STEP_SUMMARY"
      # release.yml collects these artefacts.
      - uses: actions/upload-artifact@v5
        if: ${{ !cancelled() }}
        with:
          name: result-${{ matrix.part }}-${{ github.run_attempt }}
          include-hidden-files: true
          path: .build/nightly-results.txt

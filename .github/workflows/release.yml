# Builds the files of a tag, and attaches them to a draft release. See ../RELEASING.md.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: swift:6.3-bookworm
      # The test of the tarball creates namespaces and mounts.
      options: --privileged --init --tmpfs /tmp:exec
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
      - run: deploy/release --tag "$GITHUB_REF_NAME"
      - run: Tests/Packaging/tarball .build/dist/*.tar.gz
      - uses: actions/upload-artifact@v5
        with:
          name: release
          include-hidden-files: true
          path: .build/dist

  # This is a job of its own, so that the build sees neither the key nor a token that can write.
  draft:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    env:
      SIGNING_KEY: ${{ secrets.RELEASE_SIGNING_KEY }}
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: release
      - if: env.SIGNING_KEY != ''
        run: |
          gpg --batch --import <<<"$SIGNING_KEY"
          gpg --batch --armor --detach-sign SHA256SUMS
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          changelog=$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/.github/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" ./* --draft --verify-tag \
            --title "ember-cluster ${GITHUB_REF_NAME#v}" \
            --notes "Read the [changelog]($changelog) before you upgrade."

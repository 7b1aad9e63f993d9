# Builds the files of a tag, and attaches them to a draft release. When a maintainer publishes that
# release, it pushes the image and the chart to a registry. See ../RELEASING.md.
name: Release

on:
  push:
    tags: ["v*"]
  release:
    types: [published]

permissions:
  contents: read

jobs:
  # Collects the results of the nightly runs on this commit, so that deploy/release can report them.
  # This is a job of its own, because the image of the build has no `gh`.
  nightly-results:
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    permissions:
      actions: read
      contents: read
    steps:
      - shell: bash
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          runs=$(gh run list --workflow nightly.yml --commit "$GITHUB_SHA" --limit 100 \
            --json databaseId --jq '.[].databaseId')
          mkdir runs
          for run in $runs; do
            gh run download "$run" --pattern 'result-*' --dir "runs/$run" ||
              echo "::warning::Cannot download the results of run $run. They may have expired."
          done
          find runs -type f -exec cat {} + >nightly-results.txt
      - uses: actions/upload-artifact@v5
        with:
          name: nightly-results
          path: nightly-results.txt
          overwrite: true

  build:
    needs: nightly-results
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
      - uses: actions/download-artifact@v5
        with:
          name: nightly-results
          path: .build
      - name: Show which nightly checks have not passed
        run: .ci/nightly --status | sed 's/^/    /' >>"$GITHUB_STEP_SUMMARY" || true
      - run: deploy/release --tag "$GITHUB_REF_NAME"
      - run: Tests/System/Packaging/tarball .build/dist/*.tar.gz
      - run: Tests/System/Packaging/systems .build/dist/*.tar.gz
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

  publish:
    if: github.event_name == 'release'
    runs-on: ubuntu-24.04
    permissions:
      contents: read
      packages: write
    defaults:
      run:
        shell: bash
    env:
      REGISTRY: ${{ vars.RELEASE_REGISTRY }}
    steps:
      - uses: actions/checkout@v5
      - name: Log in
        env:
          LOGIN: ${{ vars.RELEASE_REGISTRY_USER || github.actor }}
          PASSWORD: ${{ secrets.RELEASE_REGISTRY_PASSWORD || github.token }}
        run: |
          : "${REGISTRY:?set the repository variable RELEASE_REGISTRY to HOST/NAMESPACE}"
          docker login "${REGISTRY%%/*}" --username "$LOGIN" --password-stdin <<<"$PASSWORD"
          helm registry login "${REGISTRY%%/*}" --username "$LOGIN" --password-stdin <<<"$PASSWORD"
      - name: Download the files of the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release download "$GITHUB_REF_NAME" --dir .build/dist
          cd .build/dist && sha256sum --check SHA256SUMS
      - name: Push the image, made from the Debian package
        run: |
          image=$REGISTRY/ember-cluster:${GITHUB_REF_NAME#v}
          docker build --tag "$image" --build-context package=.build/dist \
            --file deploy/container/Dockerfile .
          docker run --rm "$image" --version
          docker push "$image"
      - name: Push the chart, with that image as its default
        run: |
          chart=ember-cluster-${GITHUB_REF_NAME#v}.tgz
          tar --extract --file ".build/dist/$chart"
          yq --inplace '.image.repository = strenv(REGISTRY) + "/ember-cluster"' \
            ember-cluster/values.yaml
          helm package ember-cluster
          helm push "$chart" "oci://$REGISTRY/charts"

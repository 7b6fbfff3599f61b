# SPDX-License-Identifier: Apache-2.0
name: Release
on:
  push:
    tags: ["v*"]
  # A weekly rehearsal keeps the release's checks working between releases.
  schedule:
    - cron: "0 3 * * 0"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: swift:6.3-bookworm
      # The tests make network namespaces, mount disks and boot containers.
      options: --privileged
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests of upgrades need the commits of earlier releases.
          fetch-depth: 0
      # The checkout belongs to another user than the container's.
      - run: git config --global --add safe.directory "$PWD"
      - run: scripts/release ${{ github.event_name != 'push' && '--rehearse' || '' }}
      - uses: actions/upload-artifact@v4
        if: github.event_name == 'push'
        with:
          name: pingd-${{ github.ref_name }}
          path: .build/release-*/
          include-hidden-files: true
          if-no-files-found: error
  # A job of its own, so that no code of the repository runs with the right to write.
  publish:
    if: github.event_name == 'push'
    needs: release
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
      TAG: ${{ github.ref_name }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: pingd-${{ github.ref_name }}
      # The folder has the version of the programs, so a tag with another one fails here.
      - name: Attach the packages and archives to the tag's release
        run: |
          cd "release-${TAG#v}"
          sha256sum --check SHA256SUMS
          gh release view "$TAG" > /dev/null 2>&1 ||
            gh release create "$TAG" --verify-tag --title "pingd ${TAG#v}" \
              --notes "See the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$TAG/CHANGELOG.md)."
          gh release upload "$TAG" --clobber ./*

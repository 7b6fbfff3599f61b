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

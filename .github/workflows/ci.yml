# SPDX-License-Identifier: Apache-2.0
name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 90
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
      - run: .ci/run

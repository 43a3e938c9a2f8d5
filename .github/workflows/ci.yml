# SPDX-License-Identifier: Apache-2.0
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: debian:12
      # The tests create network and mount namespaces, and need an init process to reap orphans.
      options: --privileged --init
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The upgrade test builds the previous release.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

  ubuntu:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      # The tests create user namespaces.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      # The quick start, as a user runs it. The Debian job has the sanitizers and campaigns.
      - run: make demo WERROR=yes
      - run: make test WERROR=yes CI=

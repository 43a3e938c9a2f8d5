# SPDX-License-Identifier: Apache-2.0
name: Release

on:
  push:
    tags: ['v[0-9]*']
  workflow_dispatch: # Choose the release's tag as the ref.

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        debian: [12, 13]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container: debian:${{ matrix.debian }}
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Check that the tag is the version in package.json
        run: |
          [ "$GITHUB_REF_TYPE" = tag ] || { echo 'Start this workflow on a tag, not on a branch.' && exit 1; }
          grep -F "\"version\": \"${GITHUB_REF_NAME#v}\"" package.json
      - run: make release-files
      - uses: actions/upload-artifact@v7
        with:
          name: debian${{ matrix.debian }}
          path: build/release-files
          if-no-files-found: error

  attach:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v8
      - name: Add the packages for Debian 13 to the other files
        working-directory: debian12
        run: |
          mv ../debian13/*.deb .
          grep '\.deb$' ../debian13/SHA256SUMS >>SHA256SUMS
          sha256sum --check SHA256SUMS
      - name: Attach the files to the release, or to a new draft
        run: |
          if gh release view "$GITHUB_REF_NAME"; then
            gh release upload "$GITHUB_REF_NAME" debian12/* --clobber
          else
            # GitHub may not list a new draft at once, so a separate upload could fail.
            gh release create "$GITHUB_REF_NAME" debian12/* --draft --verify-tag --title "quorate ${GITHUB_REF_NAME#v}" --notes 'See CHANGELOG.md.'
          fi

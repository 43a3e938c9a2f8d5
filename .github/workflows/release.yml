# SPDX-License-Identifier: Apache-2.0
name: Release

on:
  push:
    tags: ['v[0-9]*']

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
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Check that the tag is the version in package.json
        run: |
          grep -F "\"version\": \"${GITHUB_REF_NAME#v}\"" package.json
      - run: make release-files
      - uses: actions/upload-artifact@v4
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
      - uses: actions/download-artifact@v4
      - name: Add the packages for Debian 13 to the other files
        working-directory: debian12
        run: |
          mv ../debian13/*.deb .
          grep '\.deb$' ../debian13/SHA256SUMS >>SHA256SUMS
          sha256sum --check SHA256SUMS
      - name: Attach the files to the release, or to a new draft
        run: |
          gh release view "$GITHUB_REF_NAME" ||
            gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "quorate ${GITHUB_REF_NAME#v}" --notes 'See CHANGELOG.md.'
          gh release upload "$GITHUB_REF_NAME" debian12/* --clobber

name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      # The packages need a C library at least as new as this image's.
      image: rust:1.100-bookworm
      # Buildah mounts file systems.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Prepare the container
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update
      - name: Check that the tag names this version
        run: grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - run: crates/node/packaging/make
      - name: Run the archive's demo
        run: |
          mkdir target/unpacked
          tar -xzf target/packages/fasti-*-linux-*.tar.gz --strip-components 1 -C target/unpacked
          target/unpacked/fasti demo
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: target/packages
          if-no-files-found: error

  # A separate job, so that no dependency's build script runs with a token that can write.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
          path: packages
      - name: Attach the packages to the tag's release
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
        run: |
          if gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1; then
            gh release upload "$GITHUB_REF_NAME" --clobber packages/*
          else
            gh release create "$GITHUB_REF_NAME" --verify-tag --title "Fasti ${GITHUB_REF_NAME#v}" \
              --notes 'CHANGELOG.md lists the changes and the upgrade steps.' packages/*
          fi

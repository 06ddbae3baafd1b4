name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      # .ci/setup installs Debian packages, and the mail tests need root. The tag is the minimum supported Rust version.
      image: rust:1.95-bookworm
      # The NAT tests create network namespaces. --init reaps the daemons that tests stop.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # .ci/compat builds earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Prepare the container
        run: |
          # The checkout belongs to the runner's user, and .ci/lint calls git as root.
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup component add clippy rustfmt
      - run: .ci/run
      - name: Keep test results and screenshots
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-results
          path: |
            target/nextest/ci/junit.xml
            target/tmp/page/**/*.png
          if-no-files-found: ignore

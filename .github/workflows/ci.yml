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
    name: ${{ matrix.command }}
    strategy:
      fail-fast: false
      matrix:
        command: [.ci/run, .ci/compat, cargo test --locked]
    runs-on: ubuntu-24.04
    # Twice the longest expected time on two cores.
    timeout-minutes: 120
    container:
      # .ci/setup installs Debian packages, and the mail tests need root. The tag is the minimum supported Rust version.
      image: rust:1.100-bookworm
      # The NAT tests create network namespaces. --init reaps the daemons that tests stop.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          # .ci/compat builds the previous release from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Prepare the container
        run: |
          # The checkout belongs to the runner's user, and .ci/lint calls git as root.
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup component add clippy rustfmt
      - run: ${{ matrix.command }}
      - name: Keep test results and screenshots
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-results-${{ strategy.job-index }}
          path: |
            target/nextest/ci/junit.xml
            target/tmp/page/**/*.png
          if-no-files-found: ignore

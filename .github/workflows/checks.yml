name: Checks

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: checks-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    name: Run .ci/run
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    container:
      # The package test fails if leeward is built with a newer glibc than that of Debian 12.
      image: rust:1.95-bookworm
      # The tests create namespaces and mounts, and need a process that reaps orphans.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Prepare the container
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup component add clippy rustfmt
      - name: Run the checks
        run: .ci/run

name: Checks

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: checks-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  select:
    name: Select the groups
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      groups: ${{ steps.select.outputs.groups }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: select
        shell: bash
        run: |
          case $GITHUB_EVENT_NAME in
            push | pull_request) groups='["ci"]' ;;
            *) groups=$(.ci/run groups | jq --raw-input --null-input --compact-output '[inputs]') ;;
          esac
          echo "groups=$groups" >>"$GITHUB_OUTPUT"

  checks:
    name: ${{ matrix.group }}
    needs: select
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(needs.select.outputs.groups) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      # The package test fails if leeward is built with a newer glibc than that of Debian 12.
      image: rust:1.100-bookworm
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
      - uses: Swatinem/rust-cache@v2
        with:
          save-if: ${{ matrix.group == 'ci' }}
      - name: Cache the programs that are built from source
        uses: actions/cache@v5
        with:
          # Each Go module has a folder NAME-HASH. Prebuilt packages are large, and quick to install.
          path: ~/.cache/leeward-testbed/*-*
          key: programs-${{ hashFiles('tests/real/tools/**') }}-${{ matrix.group }}
          restore-keys: programs-${{ hashFiles('tests/real/tools/**') }}-ci
      - name: Run the checks
        env:
          GROUP: ${{ matrix.group }}
          LEEWARD_FIRST_SEED: ${{ github.run_id }}
        run: .ci/run all "$GROUP"

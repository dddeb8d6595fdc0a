name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions: {}

concurrency:
  group: release-${{ github.ref }}

env:
  # The folder that will hold the files of this version. It is compiled into leeward, for the pipelines of `leeward init`.
  LEEWARD_RELEASE_URL: ${{ vars.LEEWARD_DOWNLOAD_URL || format('{0}/{1}/releases/download', github.server_url, github.repository) }}/${{ github.ref_name }}
  # The image of this version. It is compiled into leeward too, for `leeward init --cronjob`.
  LEEWARD_RELEASE_IMAGE: ${{ vars.LEEWARD_IMAGE || format('ghcr.io/{0}', github.repository) }}:${{ github.ref_name }}
  LEEWARD_MAINTAINER: ${{ vars.LEEWARD_MAINTAINER }}

jobs:
  tag:
    name: Check the tag
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: packaging/check-tag "$GITHUB_REF_NAME"

  linux:
    name: Build for Linux ${{ matrix.arch }}
    needs: tag
    strategy:
      matrix:
        include:
          - { arch: x86_64, runner: ubuntu-24.04 }
          - { arch: aarch64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions:
      contents: read
    container:
      # A build on Debian 12 runs with the glibc that docs/guides/install.md promises. The image's programs come from it too.
      image: rust:1.100-bookworm
      # The test of the image creates namespaces and mounts.
      options: --privileged
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Prepare the container
        # The upgrade brings Debian's security fixes into the image.
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update -qq
          DEBIAN_FRONTEND=noninteractive apt-get upgrade -qq
          packaging/install-tools
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install kubectl
        run: |
          kubectl=$(tests/real/tools/install.sh kubectl)
          dirname "$kubectl" >>"$GITHUB_PATH"
      - run: packaging/build
      - run: packaging/test
      - uses: actions/upload-artifact@v4
        with:
          name: linux-${{ matrix.arch }}
          path: target/dist
          if-no-files-found: error

  macos:
    name: Build for macOS ${{ matrix.arch }}
    needs: tag
    strategy:
      matrix:
        include:
          - { arch: x86_64, runner: macos-15-intel }
          - { arch: aarch64, runner: macos-15 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Install tools
        run: |
          rustup toolchain install 1.100 --profile minimal
          rustup default 1.100
          brew install coreutils fish gnu-tar help2man kubernetes-cli
          for formula in coreutils gnu-tar; do
            echo "$(brew --prefix "$formula")/libexec/gnubin" >>"$GITHUB_PATH"
          done
      - run: packaging/build
      - run: packaging/test
      - uses: actions/upload-artifact@v4
        with:
          name: macos-${{ matrix.arch }}
          path: target/dist
          if-no-files-found: error

  cargo:
    name: Install with Cargo
    needs: tag
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          # Cargo cannot fetch from a shallow clone.
          fetch-depth: 0
          persist-credentials: false
      - name: Install Rust
        run: |
          rustup toolchain install 1.100 --profile minimal
          rustup default 1.100
      - run: packaging/test-cargo

  publish:
    name: Publish the release
    needs: [linux, macos, cargo]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write # to create the release
      packages: write # to push the image
    steps:
      - uses: actions/download-artifact@v4
        with:
          path: platforms
      - name: Merge the checksums
        run: |
          mkdir dist
          mv platforms/*/leeward* dist
          sort --key=2 platforms/*/SHA256SUMS >dist/SHA256SUMS
          cd dist
          sha256sum --check --strict SHA256SUMS
      - name: Push the image
        env:
          TOKEN: ${{ secrets.LEEWARD_REGISTRY_TOKEN || github.token }}
        run: |
          image=${LEEWARD_RELEASE_IMAGE,,}
          echo "$TOKEN" | buildah login --username "$GITHUB_ACTOR" --password-stdin "${image%%/*}"
          buildah manifest create leeward
          for archive in dist/*.oci.tar; do
            buildah manifest add leeward "oci-archive:$archive"
          done
          buildah manifest push --all leeward "docker://$image"
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.server_url }}/${{ github.repository }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: |
          gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --prerelease="$PRERELEASE" \
            --title "leeward ${GITHUB_REF_NAME#v}" \
            --notes "Read [CHANGELOG.md]($GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md) before you upgrade."

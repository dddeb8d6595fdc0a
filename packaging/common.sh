#!/usr/bin/env bash
# Settings and functions that the packaging scripts share. They source this file.
#
# Scripts that also run on macOS have to work with its Bash 3.2.

checkout=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

fail() {
    echo "error: $1" >&2
    exit 1
}

is_linux() {
    [ "$(uname -s)" = Linux ]
}

# usage: require PROGRAM:DEBIAN_PACKAGE...
require() {
    local entry
    for entry in "$@"; do
        command -v "${entry%:*}" >/dev/null || fail "${entry%:*} is not in PATH (Debian package: ${entry#*:})"
    done
}

# The kubectl of Debian 12 is too old to build a Component.
require_kubectl() {
    command -v kubectl >/dev/null || fail 'kubectl is not in PATH (see tests/real/tools/install.sh)'
}

# Prints the version in Cargo.toml.
crate_version() {
    sed -n '/^\[workspace\.package\]/,/^\[/s/^version = "\(.*\)"$/\1/p' "$checkout/Cargo.toml"
}

# Creates the folder `$work`, which is removed when the script exits.
create_work_folder() {
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
}

# Writes a tar archive to stdout. It does not depend on the user, the time or the order of files on disk.
#
# usage: reproducible_tar FOLDER MEMBER...
reproducible_tar() {
    tar --create --file=- --format=gnu --sort=name --mtime="@$SOURCE_DATE_EPOCH" \
        --owner=0 --group=0 --numeric-owner --directory="$1" "${@:2}"
}

# Prints the folder of Debian's shared libraries. The packages use these, even if the loader prefers those of another compiler.
debian_library_folder() {
    echo "/lib/$(dpkg-architecture --query DEB_BUILD_MULTIARCH)"
}

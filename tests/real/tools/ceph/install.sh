#!/bin/sh
# Unpacks Debian's Ceph into the user's cache, unless it is there already, and prints the path of a program that runs its commands.
# Installing the packages would also create a user and enable services.
#
# usage: install.sh FIND_ONLY
#   FIND_ONLY  With `yes`, download nothing, and fail if the program is missing.
set -eu
find_only=${1:?usage: install.sh FIND_ONLY}
prefix=${XDG_CACHE_HOME:-$HOME/.cache}/leeward-testbed/prebuilt/ceph

if [ ! -x "$prefix/with-ceph" ]; then
    [ "$find_only" = no ] || exit 1

    started=$(date +%s)
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    mkdir -p "$work/lists/partial" "$work/cache/archives/partial" "$prefix"

    # With its own package lists, apt needs no root and changes nothing on this machine. It also downloads the missing libraries.
    set -- -qq -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/cache" -o Debug::NoLocking=true
    apt-get "$@" update >&2
    apt-get "$@" install --download-only --reinstall --no-install-recommends ceph-mon ceph-osd radosgw >&2
    for package in "$work"/cache/archives/*.deb; do
        dpkg-deb --extract "$package" "$prefix"
    done

    cp "$(dirname "$0")/with-ceph" "$prefix"
    echo "installed Ceph in $(($(date +%s) - started)) s" >&2
fi
echo "$prefix/with-ceph"

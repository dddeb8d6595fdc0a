#!/bin/sh
# Unpacks `mbstream` from Debian's package `mariadb-backup` into the user's cache, unless it is there already, and prints its
# path. `mbstream` is MariaDB's build of Percona's `xbstream`.
#
# usage: unpack-mbstream.sh FIND_ONLY
#   FIND_ONLY  With `yes`, download nothing, and fail if the program is missing.
set -eu
find_only=${1:?usage: unpack-mbstream.sh FIND_ONLY}
cache=${XDG_CACHE_HOME:-$HOME/.cache}/leeward-testbed/prebuilt/mariadb-backup

if [ ! -x "$cache/mbstream" ]; then
    [ "$find_only" = no ] || exit 1

    started=$(date +%s)
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    mkdir -p "$work/lists/partial" "$work/cache" "$cache"
    cd "$work"

    # With its own package lists, apt needs no root and changes nothing on this machine.
    set -- -qq -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/cache"
    apt-get "$@" update >&2
    apt-get "$@" download mariadb-backup >&2
    dpkg-deb --extract mariadb-backup_*.deb files

    cp files/usr/bin/mbstream "$cache/mbstream.new.$$"
    mv "$cache/mbstream.new.$$" "$cache/mbstream"
    echo "installed mbstream in $(($(date +%s) - started)) s" >&2
fi
echo "$cache/mbstream"

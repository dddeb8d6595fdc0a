#!/bin/sh
# Unpacks a program and its neighbours from a Debian package into the user's cache, unless it is there already, and prints its
# path. Installing the package would also start its services.
#
# usage: unpack-debian.sh PROGRAM PACKAGE FIND_ONLY
#   FIND_ONLY  With `yes`, download nothing, and fail if the program is missing.
set -eu
find_only=${3:?usage: unpack-debian.sh PROGRAM PACKAGE FIND_ONLY}
program=$1
package=$2
cache=${XDG_CACHE_HOME:-$HOME/.cache}/leeward-testbed/prebuilt/$package

if [ ! -x "$cache/$program" ]; then
    [ "$find_only" = no ] || exit 1

    started=$(date +%s)
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    mkdir -p "$work/lists/partial" "$work/cache" "$cache"
    cd "$work"

    # With its own package lists, apt needs no root and changes nothing on this machine.
    set -- -qq -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/cache"
    apt-get "$@" update >&2
    apt-get "$@" download "$package" >&2
    dpkg-deb --extract "$package"_*.deb files

    path=$(find files -type f -name "$program" ! -path 'files/usr/share/*' ! -path 'files/etc/*')
    find "${path%/*}" -maxdepth 1 -type f ! -name "$program" -exec cp {} "$cache" \;
    cp "$path" "$cache/$program.new.$$"
    mv "$cache/$program.new.$$" "$cache/$program"
    echo "installed $program in $(($(date +%s) - started)) s" >&2
fi
echo "$cache/$program"

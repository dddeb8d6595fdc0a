#!/bin/sh
# Installs gitlab-ci-local into the user's cache, unless it is there already, and prints its path.
# The same folder gets the programs that it runs with: Node.js, of which Debian's is too old, and rsync.
#
# usage: install.sh FIND_ONLY
#   FIND_ONLY  With `yes`, download nothing, and fail if the program is missing.
set -eu
find_only=${1:?usage: install.sh FIND_ONLY}
# The package bundles its dependencies, so this version pins them too.
version=4.75.1
prefix=${XDG_CACHE_HOME:-$HOME/.cache}/leeward-testbed/prebuilt/gitlab-ci-local-$version

if [ ! -e "$prefix/.complete" ]; then
    [ "$find_only" = no ] || exit 1

    started=$(date +%s)
    rm -rf "$prefix"
    micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge nodejs=26.10.0 rsync=3.4.4 >&2
    PATH=$PATH:$prefix/bin npm install --prefix "$prefix" --global --ignore-scripts --no-audit --no-fund "gitlab-ci-local@$version" >&2
    touch "$prefix/.complete"
    echo "installed gitlab-ci-local in $(($(date +%s) - started)) s" >&2
fi
echo "$prefix/bin/gitlab-ci-local"

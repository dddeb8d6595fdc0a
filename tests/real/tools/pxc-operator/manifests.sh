#!/bin/sh
# Copies the folder `deploy` of the pinned operator into the user's cache, unless it is there already, and prints the path of its
# Deployment.
#
# usage: manifests.sh FIND_ONLY
#   FIND_ONLY  With `yes`, download nothing, and fail if the folder is missing.
set -eu
find_only=${1:?usage: manifests.sh FIND_ONLY}
cd "$(dirname "$0")"
module=github.com/percona/percona-xtradb-cluster-operator
version=$(sed -n "s|.*$module \(v[0-9.]*\).*|\1|p" go.mod)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/leeward-testbed/pxc-operator-manifests-$version

if [ ! -d "$cache" ]; then
    [ "$find_only" = no ] || exit 1

    go=$(../go.sh)
    "$go" mod download "$module" >&2
    source=$("$go" list -mod=readonly -m -f '{{.Dir}}' "$module")
    mkdir -p "${cache%/*}"
    cp -r --no-preserve=mode "$source/deploy" "$cache.new.$$"
    mv "$cache.new.$$" "$cache"
fi
echo "$cache/operator.yaml"

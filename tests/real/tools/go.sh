#!/bin/sh
# Prints the path of the Go toolchain that builds the modules in this folder.
#
# The `go` in PATH (1.21 or later) downloads that toolchain. Without one, `micromamba` first installs Go into the cache.
set -eu
toolchain=go1.27.5

if ! go=$(command -v go); then
    prefix=${XDG_CACHE_HOME:-$HOME/.cache}/leeward-testbed/go
    go=$prefix/bin/go
    if [ ! -x "$go" ] && ! micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge go >&2; then
        echo 'there is no Go in PATH, and micromamba cannot install it' >&2
        exit 1
    fi
fi

if ! root=$(GOTOOLCHAIN=$toolchain "$go" env GOROOT); then
    echo "$go cannot download $toolchain" >&2
    exit 1
fi
echo "$root/bin/go"

#!/bin/sh
# Compiles the MySQL plugin in this folder into the user's cache, unless it is there already, and prints its path.
#
# usage: build.sh FIND_ONLY
#   FIND_ONLY  With `yes`, compile nothing, and fail if the plugin is missing.
set -eu
find_only=${1:?usage: build.sh FIND_ONLY}
source=$(cd "$(dirname "$0")" && pwd)/binlog_utils_udf.c

hash=$(sha256sum <"$source" | cut -c1-16)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/leeward-testbed/mysql-plugin-$hash
plugin=$cache/binlog_utils_udf.so

if [ ! -f "$plugin" ]; then
    [ "$find_only" = no ] || exit 1

    mkdir -p "$cache"
    # `c2x` selects C23 also with the GCC of Debian 12, which the workflows use.
    cc -std=c2x -Wall -Wextra -Werror -O1 -shared -fPIC -o "$plugin.new.$$" "$source" >&2
    mv "$plugin.new.$$" "$plugin"
fi
echo "$plugin"

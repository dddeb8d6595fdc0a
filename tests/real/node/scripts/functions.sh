#!/usr/bin/env bash
# The settings and functions that the node's scripts share. The caller sets $scripts to this folder.
# shellcheck disable=SC2034,SC2154

address=10.88.0.1
system_path=/usr/sbin:/usr/bin:/sbin:/bin
# The node and every container see the testbed's programs here, so that no image has to contain them.
programs=/run/programs

fail() {
    echo "error: $1" >&2
    exit 1
}

# usage: retry SECONDS COMMAND...
retry() {
    local end=$((SECONDS + $1)) output
    until output=$("${@:2}" 2>&1); do
        [ $SECONDS -lt $end ] || fail "timed out: ${*:2}: $output"
        sleep 0.5
    done
}

# usage: serve PROGRAM [ARGUMENT...]
# Starts a server that runs until the node stops. Its id is in /run/PROGRAM.pid.
serve() {
    setsid "$@" </dev/null >"$NODE/log/$1" 2>&1 &
    echo $! >"/run/$1.pid"
}

# usage: find_program NAME
# Prints the path of a program that `tools/install.sh` has installed.
find_program() (
    # shellcheck source=/dev/null
    source "$NODE/settings"
    if [ -n "$LEEWARD_TESTBED_BIN" ] && [ -f "$LEEWARD_TESTBED_BIN/$1" ]; then
        echo "$LEEWARD_TESTBED_BIN/$1"
    else
        XDG_CACHE_HOME=$XDG_CACHE_HOME "$scripts/../../tools/install.sh" --find "$1" ||
            fail "$1 is missing (run tests/real/tools/install.sh $1)"
    fi
)

# usage: share NAME...
# Puts programs into the PATH of the node and of the stand-in images. The folder of each, with its libraries, is $programs/NAME.
share() {
    local name path folder
    for name in "$@"; do
        [ ! -d "$programs/$name" ] || continue
        path=$(find_program "$name")
        folder=${path%/*}
        folder=${folder%/bin}

        mkdir "$programs/$name"
        mount --bind -o ro "$folder" "$programs/$name"
        ln -s "$programs/$name${path#"$folder"}" "$programs/bin/$name"
    done
}

# usage: certificate NAME AUTHORITY ALTERNATIVE_NAMES
# Writes NAME.crt and NAME.key into $NODE/pki, and creates the authority if necessary.
certificate() (
    cd "$NODE/pki" || exit
    key=(-x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30)
    [ -e "$2.crt" ] || openssl req "${key[@]}" -keyout "$2.key" -out "$2.crt" -subj "/CN=$2" 2>/dev/null
    openssl req "${key[@]}" -keyout "$1.key" -out "$1.crt" -subj "/CN=$1" -CA "$2.crt" -CAkey "$2.key" \
        -addext "subjectAltName=$3" -addext basicConstraints=critical,CA:FALSE 2>/dev/null
)

# usage: import_image ROOT NAME:TAG [FLAG_OF_UMOCI_CONFIG...]
import_image() {
    local image=$1.oci:${2##*:}
    umoci init --layout "$1.oci"
    umoci new --image "$image"
    umoci insert --image "$image" "$1" /
    umoci config --image "$image" --config.user 1001:1001 "${@:3}"
    tar -cC "$1.oci" . | ctr --namespace k8s.io images import --base-name "${2%:*}" - >/dev/null
}

# usage: import_stand_in ROOT NAME:TAG
# Imports an image that has the files in ROOT, this machine's /usr, and the shared programs.
import_stand_in() {
    local name
    install -d -m 1777 "$1/tmp"
    ln -s "$programs/usr" "$1/usr"
    for name in bin lib lib64; do
        ln -s "usr/$name" "$1/$name"
    done
    import_image "$1" "$2" --config.env "PATH=/opt/bin:$programs/bin:/usr/bin" --config.env HOME=/tmp
}

# usage: create_namespace NAME
create_namespace() {
    kubectl get namespace "$1" >/dev/null 2>&1 || kubectl create namespace "$1" >/dev/null
}

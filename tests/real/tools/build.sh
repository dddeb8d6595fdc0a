#!/bin/sh
# Builds one program from a pinned Go module in this folder, unless it is in the user's cache already, and prints its path.
#
# usage: build.sh [--built] NAME
#   --built  Build nothing, and fail if the program is missing.
#
# The cache key is a hash of the module's go.mod, go.sum and local sources.
#
# Flux and Argo CD pin the same versions of the Kubernetes client and its dependencies, so that Go compiles them once. So do the
# operator, kwok and Sealed Secrets. Flux's controllers also share their cloud libraries.
set -eu
tools=$(cd "$(dirname "$0")" && pwd)

find_only=no
if [ "${1-}" = --built ]; then
    find_only=yes
    shift
fi
name=${1:?usage: build.sh [--built] NAME}

# Each program sets `module` (a folder here) and `package` (the Go package to build), and may override these:
modfile=go       # the name of the .mod and .sum files
local_sources='' # Go files in the module's folder
upstream=''      # the Go module that contains the assets
assets=''        # CRDs or templates to copy into the folder `beside`, next to the program
release=''       # another release of `upstream`, whose checksums are in older.sum
cgo=0
tags=''
ldflags='-s -w'

case "$name" in
    etcd) module=etcd package=go.etcd.io/etcd/server/v3 ;;
    kube-apiserver | kube-controller-manager | kube-scheduler | kubectl)
        module=k8s package=k8s.io/kubernetes/cmd/$name
        # Without these, the programs report the version v0.0.0-master+$Format:%H$, which kubectl cannot parse.
        version=$(sed -n 's/^[[:space:]]*k8s\.io\/kubernetes \(v[0-9.]*\).*/\1/p' "$tools/k8s/go.mod" | head -1)
        minor=${version#v1.}
        stamp=k8s.io/component-base/version
        ldflags="$ldflags -X $stamp.gitVersion=$version -X $stamp.gitMajor=1 -X $stamp.gitMinor=${minor%%.*} -X $stamp.gitTreeState=clean -X $stamp.buildDate=1970-01-01T00:00:00Z" ;;
    helm-controller | kustomize-controller | source-controller)
        module=$name package=github.com/fluxcd/$name upstream=$package assets=config/crd/bases ;;
    argocd)
        module=argo-cd package=github.com/argoproj/argo-cd/v3/cmd
        upstream=github.com/argoproj/argo-cd/v3 assets='manifests/crds manifests/base/config hack/git-verify-wrapper.sh' ;;
    redis) module=argo-cd package=./redis local_sources=redis/main.go ;;
    gitea)
        module=gitea package=code.gitea.io/gitea cgo=1 tags='sqlite sqlite_unlock_notify' ldflags="$ldflags -X main.Version=1.26.0"
        upstream=$package assets='templates options' ;;
    minio | mc) module=$name package=github.com/minio/$name ;;
    versitygw) module=$name package=github.com/versity/versitygw/cmd/versitygw ;;
    sops) module=sops package=github.com/getsops/sops/v3/cmd/sops ;;
    age-keygen) module=sops package=filippo.io/age/cmd/age-keygen ;;
    kubeseal) module=sealed-secrets package=github.com/bitnami/sealed-secrets/cmd/kubeseal ;;
    sealed-secrets)
        module=sealed-secrets upstream=github.com/bitnami/sealed-secrets package=$upstream/cmd/controller
        assets=helm/sealed-secrets/crds ;;
    rclone) module=rclone package=. local_sources=main.go ;;
    kwok) module=kwok package=sigs.k8s.io/kwok/cmd/kwok upstream=sigs.k8s.io/kwok assets='kustomize/crd/bases kustomize/stage' ;;
    pxc-operator)
        module='pxc-operator' upstream=github.com/percona/percona-xtradb-cluster-operator package=$upstream/cmd/manager
        assets=deploy/crd.yaml ;;
    pitr) module='pxc-operator' package=github.com/percona/percona-xtradb-cluster-operator/cmd/pitr ;;
    pitr-1.14.0 | pitr-1.16.1 | pitr-1.17.0 | pitr-1.18.0)
        module='pxc-operator' upstream=github.com/percona/percona-xtradb-cluster-operator package=$upstream/cmd/pitr
        release=v${name#pitr-} ;;
    kustomize | oracle | oracle-5.8)
        module=kustomize package=sigs.k8s.io/kustomize/kustomize/v5 local_sources=oracle/main.go
        # The oracle uses kustomize's libraries to build many folders in one process.
        [ "$name" = kustomize ] || package=./oracle
        [ "$name" != oracle-5.8 ] || modfile='go-5.8'
        ldflags="$ldflags -X sigs.k8s.io/kustomize/api/provenance.version=kustomize/v5.6.0" ;;
    *) echo "build.sh: there is no pinned build of $name" >&2; exit 2 ;;
esac

# Disabling inlining saves a quarter of the build time. Programs that benchmarks compare leeward with keep it.
# The linker would drop the debug information.
case "$name" in
    kubectl | mc | kustomize | oracle*) gcflags='all=-dwarf=false' ;;
    *) gcflags='all=-l -dwarf=false' ;;
esac

# The compiler collects garbage less often.
export GOGC=400

cd "$tools/$module"
# shellcheck disable=SC2086 # a list of files
hash=$(cat "$modfile.mod" "$modfile.sum" $local_sources | sha256sum | cut -c1-16)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/leeward-testbed/$module-$hash

# Both steps write under a temporary name first, so an interrupted run leaves no partial result.
copy_assets() {
    "$go" mod download "$upstream"
    folder=$("$go" list -mod=readonly -m -f '{{.Dir}}' "$upstream")

    rm -rf "$cache/beside.new"
    for asset in $assets; do
        mkdir -p "$cache/beside.new/$(dirname "$asset")"
        cp -r "$folder/$asset" "$cache/beside.new/$asset"
    done

    # Files in Go's module cache are neither writable nor executable.
    chmod -R u+w "$cache/beside.new"
    find "$cache/beside.new" -name '*.sh' -exec chmod +x {} +

    rm -rf "$cache/beside"
    mv "$cache/beside.new" "$cache/beside"
}

# An older release gets the libraries of the pinned one, so that only its own code has to be compiled.
select_release() {
    cp go.mod "$cache/$name.mod"
    cat go.sum older.sum >"$cache/$name.sum"
    modfile=$cache/$name
    "$go" mod edit -require="$upstream@$release" "$modfile.mod"
}

compile() {
    CGO_ENABLED=$cgo "$go" build -modfile="$modfile.mod" -mod=readonly -trimpath -gcflags="$gcflags" \
        -tags "$tags" -ldflags "$ldflags" -o "$cache/$name.new.$$" "$package"
    mv "$cache/$name.new.$$" "$cache/$name"
}

if [ ! -x "$cache/$name" ] || { [ -n "$assets" ] && [ ! -d "$cache/beside" ]; }; then
    [ "$find_only" = no ] || exit 1

    echo "building $name" >&2
    started=$(date +%s)
    go=$("$tools/go.sh")
    mkdir -p "$cache"

    [ -z "$assets" ] || copy_assets >&2
    [ -z "$release" ] || select_release >&2
    [ -x "$cache/$name" ] || compile >&2
    echo "built $name in $(($(date +%s) - started)) s" >&2
fi
echo "$cache/$name"

#!/bin/sh
# Installs one program for the tests into the user's cache, unless it is there already, and prints its path.
#
# usage: install.sh [--find] NAME
#   --find  Install nothing, and fail if the program is missing.
#
# A program whose exact version does not matter comes prebuilt from conda-forge. build.sh builds the others from pinned
# Go modules. It builds all of them if `micromamba` is missing or LEEWARD_TESTBED_PINNED=1 is set.
set -eu
tools=$(cd "$(dirname "$0")" && pwd)

find_only=no
if [ "${1-}" = --find ]; then
    find_only=yes
    shift
fi
name=${1:?usage: install.sh [--find] NAME}

# These come neither from conda-forge nor from a Go module. `mbstream` is MariaDB's build of Percona's `xbstream`.
case $name in
    mbstream) exec "$tools/unpack-debian.sh" mbstream mariadb-backup "$find_only" ;;
    promtool) exec "$tools/unpack-debian.sh" promtool prometheus "$find_only" ;;
    pushgateway) exec "$tools/unpack-debian.sh" prometheus-pushgateway prometheus-pushgateway "$find_only" ;;
    nginx) exec "$tools/unpack-debian.sh" nginx nginx "$find_only" ;;
    tinyproxy) exec "$tools/unpack-debian.sh" tinyproxy tinyproxy-bin "$find_only" ;;
    containerd | ctr | containerd-shim-runc-v2) exec "$tools/unpack-debian.sh" "$name" containerd "$find_only" ;;
    runc) exec "$tools/unpack-debian.sh" runc runc "$find_only" ;;
    busybox) exec "$tools/unpack-debian.sh" busybox busybox-static "$find_only" ;;
    cni-plugins) exec "$tools/unpack-debian.sh" host-local containernetworking-plugins "$find_only" ;;
    pxc-operator-manifests) exec "$tools/pxc-operator/manifests.sh" "$find_only" ;;
    gitlab-ci-local) exec "$tools/gitlab-ci-local/install.sh" "$find_only" ;;
    binlog_utils_udf.so) exec "$tools/mysql-plugin/build.sh" "$find_only" ;;
    with-ceph) exec "$tools/ceph/install.sh" "$find_only" ;;
esac

# The versions are fixed, so that a new package cannot change a test result.
# etcd is not listed: with its package (3.4.16), the API server rejects watches that have no resource version.
case $name in
    kube-apiserver | kube-controller-manager | kube-scheduler | kubelet | kube-proxy) package=kubernetes-server=1.34.3 ;;
    kubectl) package=kubernetes-client=1.34.3 ;;
    coredns) package=coredns=1.8.4 ;;
    helm) package=kubernetes-helm=4.2.0 ;;
    helm-3) package=kubernetes-helm=3.19.0 name=helm ;;
    flux) package=flux=2.8.8 ;;
    gitea) package=gitea=1.25.5 ;;
    mc) package=minio-client=2025.08.13.08.35.41 ;;
    rclone) package=rclone=1.73.3 ;;
    aws) package=awscli=2.36.47 ;;
    sops) package=go-sops=3.13.1 ;;
    age-keygen) package=age=1.3.1 ;;
    weed) package=seaweedfs=4.18 ;;
    garage) package=garage=2.2.0 ;;
    shellcheck) package=shellcheck=0.11.0 ;;
    act) package=act=0.2.87 ;;
    actionlint) package=actionlint=1.7.12 ;;
    check-jsonschema) package=check-jsonschema=0.35.0 ;;
    mysqld) package=mysql-server=8.0.33 ;;
    mysql) package=mysql-client=8.0.33 ;;
    mysqld-8.4) package=mysql-server=8.4.2 name=mysqld ;;
    mysql-8.4) package=mysql-client=8.4.2 name=mysql ;;
    *) package='' ;;
esac

# MinIO's package is older than the pinned version, and treats key policies and a full disk differently.
if [ "$name" = minio ] && [ "${LEEWARD_TESTBED_MINIO-}" = packaged ]; then
    package=minio-server=2025.01.20.14.49.07
fi

case $name in
    # These have no pinned build.
    aws | shellcheck | act | actionlint | check-jsonschema | flux | helm | weed | garage | mysqld | mysql | kubelet | kube-proxy | coredns) ;;
    *) [ "${LEEWARD_TESTBED_PINNED-}" != 1 ] || package='' ;;
esac

if [ -n "$package" ]; then
    prefix=${XDG_CACHE_HOME:-$HOME/.cache}/leeward-testbed/prebuilt/${package%=*}-${package#*=}

    # The marker file tells a finished installation from an interrupted one.
    if [ ! -e "$prefix/.complete" ] && [ "$find_only" = no ] && command -v micromamba >/dev/null; then
        started=$(date +%s)
        rm -rf "$prefix"
        if micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "$package" >&2; then
            touch "$prefix/.complete"
            echo "installed $package in $(($(date +%s) - started)) s" >&2
        else
            echo "cannot install $package: trying to build $name instead" >&2
        fi
    fi

    if [ -e "$prefix/.complete" ]; then
        echo "$prefix/bin/$name"
        exit
    fi
fi

if [ "$find_only" = yes ]; then
    exec "$tools/build.sh" --built "$name"
fi
exec "$tools/build.sh" "$name"

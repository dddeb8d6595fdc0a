#!/usr/bin/env bash
# Checks of an installed leeward. The tests source this file, which also creates their folder `$work`.

# shellcheck source=packaging/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/../common.sh"

create_work_folder
chmod 755 "$work"
mkdir -m 1777 "$work/home"

# usage: check_contains DESCRIPTION TEXT EXPECTED
check_contains() {
    [[ $2 = *"$3"* ]] || fail "$1: expected '$3' in:"$'\n'"$2"
    echo "ok: $1"
}

# Runs a command outside the checkout, with an empty environment, and not as root.
#
# PATH has only leeward's folder, `$bin`, and links to a few system programs. It therefore has no Rust toolchain.
as_user() {
    local program change_user=(env)
    if [ ! -d "$work/system" ]; then
        mkdir -m 755 "$work/system"
        for program in bash expr fish git sh zsh; do
            if command -v "$program" >/dev/null; then
                ln -s "$(command -v "$program")" "$work/system"
            fi
        done
    fi
    if [ "$(id -u)" = 0 ]; then
        change_user=(setpriv --reuid=65534 --regid=65534 --clear-groups)
    fi

    (cd "$work/home" && "${change_user[@]}" env -i HOME="$work/home" TMPDIR="$work/home" PATH="${bin:?}:$work/system" "$@")
}

check_demo_output() {
    check_contains 'the demo fails back' "$1" 'Bring the backups of 2 clusters back to minio-a'
    check_contains 'the demo ends the incident' "$1" 'Nothing to do.'
}

check_demo() {
    local output
    output=$(as_user leeward --version)
    check_contains 'the version is that of Cargo.toml' "$output" "leeward $(crate_version)"$'\n'

    output=$(as_user leeward demo) || fail "the demo failed: $output"
    check_demo_output "$output"
}

# Proposes a failover in a copy of the example repository. kubectl then builds the branch, independently of leeward.
check_failover() {
    local repo output
    repo=$(mktemp -d "$work/gitops.XXXXXX")
    cp -R "$checkout/overlays/gitops/." "$repo"
    if [ "$(id -u)" = 0 ]; then
        chown -R 65534:65534 "$repo"
    fi

    # shellcheck disable=SC2016 # The user's shell expands the variable.
    output=$(as_user sh -ec '
        cd "$1"
        git init --quiet --initial-branch=main
        git config user.name test
        git config user.email test@example.org
        git add .
        git commit --quiet --message "Add the clusters"
        leeward propose --all --storage minio-a --to minio-b --incident outage
        git switch --quiet leeward/outage/protect' sh "$repo" 2>&1) || fail "leeward did not propose a failover: $output"

    output=$(kubectl kustomize "$repo/clusters/prod-a/pxc") || fail 'kubectl cannot build the proposed branch'
    check_contains 'the proposed branch adds the target' "$output" 'endpointUrl: https://minio.b.example:9000'
    check_contains 'the proposed branch moves the backups there' "$output" 'storageName: minio-b-daily'
    [[ $output != *'storageName: minio-a'* ]] || fail "the proposed branch still uses the failed storage: $output"

    # As with diff, the exit code 1 means that something changes.
    output=$(as_user leeward preview --repo "$repo" --base main --git-only 2>&1) || [ $? -eq 1 ] || fail "leeward did not preview the failover: $output"
    check_contains 'the preview shows the move' "$output" 'storageName: minio-a → minio-b-daily'
}

# Prints the oldest glibc that the documentation promises.
documented_glibc() {
    tr '\n' ' ' <"$checkout/docs/guides/install.md" | grep -oE 'glibc [0-9]+\.[0-9]+ or newer' | cut -d ' ' -f 2 ||
        fail "docs/guides/install.md does not say 'glibc VERSION or newer'"
}

check_glibc() {
    local documented needed
    documented=$(documented_glibc)
    needed=$(objdump --private-headers "$bin/leeward" | grep -o 'GLIBC_.*' | cut -d _ -f 2- | sort --version-sort | tail -n 1)

    # A requirement without a number, such as GLIBC_ABI_DT_RELR, sorts last and fails too.
    printf '%s\n' "$needed" "$documented" | sort --version-sort --check=quiet ||
        fail "the program needs glibc $needed, but docs/guides/install.md promises $documented"
    echo "ok: the program needs glibc $needed"
}

# Checks that leeward(1), and each page that it refers to, renders without a warning.
#
# usage: check_man_pages FOLDER SUFFIX
check_man_pages() {
    local index page text man=(man)
    if is_linux; then
        man=(env LC_ALL=C.UTF-8 MANWIDTH=120 man --warnings)
    fi

    index=$("${man[@]}" "$1/leeward$2" | col -b)
    check_contains 'leeward(1) lists the commands' "$index" 'leeward-advance(1)'

    for page in leeward $(grep -oE 'leeward-[a-z-]+\(1\)' <<<"$index" | cut -d '(' -f 1); do
        text=$("${man[@]}" "$1/$page$2" 2>"$work/warnings" | col -b) || fail "$page(1) does not render: $(<"$work/warnings")"
        [ ! -s "$work/warnings" ] || fail "$page(1) has warnings: $(<"$work/warnings")"
        [[ $text = *"$page - "*SYNOPSIS* ]] || fail "$page(1) lacks its name or its synopsis: $text"
    done
    echo 'ok: each command has a man page'
}

# Checks that each shell loads its script and completes `leeward adv`.
#
# usage: check_completions BASH_SCRIPT FISH_SCRIPT ZSH_FOLDER
# shellcheck disable=SC2016 # The shell under test expands the variables.
check_completions() {
    local output
    output=$(as_user bash -c '
        source "$1"
        registration=$(complete -p leeward)
        function=${registration#*-F }
        COMP_WORDS=(leeward adv) COMP_CWORD=1 COMP_TYPE=9
        "${function%% *}" leeward adv
        echo "${COMPREPLY[@]}"' bash "$1")
    check_contains 'bash completes a command' "$output" advance

    output=$(as_user fish --no-config -c 'source $argv[1]; complete --do-complete "leeward adv"' "$2" 2>&1)
    check_contains 'fish completes a command' "$output" advance

    # `_describe` works only in the line editor, so a replacement prints the candidates.
    output=$(as_user zsh -f -c '
        fpath=($1 $fpath)
        autoload -U compinit && compinit -u -D
        _describe() { print -l ${(P)3} }
        words=(leeward adv) CURRENT=2
        $_comps[leeward]' zsh "$3")
    check_contains 'zsh completes a command on the first try' "$output" advance
}

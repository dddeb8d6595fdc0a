#!/usr/bin/env bash
# Runs and times the steps of .ci/run. At exit, it prints the slowest tests, the tests that did not run, and all timings.

records=$(mktemp -d)
touch "$records/tests" "$records/timings"
current_step=''
trap print_summary EXIT

# Sets `cpu_seconds` to the CPU time of all finished child processes. A subshell would not see them.
read_cpu_time() {
    times >"$records/times"
    cpu_seconds=$(awk -F '[ms ]+' 'END { printf "%d", ($1 + $3) * 60 + $2 + $4 }' "$records/times")
}

# usage: record_timing LABEL SECONDS_AT_START CPU_SECONDS_AT_START
record_timing() {
    read_cpu_time
    local elapsed=$((SECONDS - $2))
    local cpu=$((cpu_seconds - $3))

    printf '%3d min %02d s  (CPU %3d min %02d s)  %s\n' $((elapsed / 60)) $((elapsed % 60)) $((cpu / 60)) $((cpu % 60)) "$1" \
        >>"$records/timings"
}

# usage: step NAME COMMAND [ARGUMENT...]
step() {
    read_cpu_time
    current_step=$1
    step_started=("$SECONDS" "$cpu_seconds")
    printf '\n== %s\n' "$current_step"

    "${@:2}"

    record_timing "$current_step" "${step_started[@]}"
    tail -n 1 "$records/timings"
    current_step=''
}

# Runs a command, and keeps its test results for the summary. Fails if no test passed, as after a filter has become outdated.
record_tests() {
    "$@" | tee -a "$records/tests" "$records/latest"

    if ! grep -qE '^test result: ok\. [1-9]' "$records/latest"; then
        echo "error: no test ran: $*" >&2
        return 1
    fi
    rm "$records/latest"
}

print_summary() {
    printf '\n== slowest tests, which ran side by side\n'
    sed -nE 's/.*test ([^ ]+) .*<([0-9]+)[0-9.]*s>$/\2 s  \1/p' "$records/tests" | sort -rn | sed -n '1,30p'

    printf '\n== not run\n'
    grep -E '^test .* \.\.\. ignored' "$records/tests" || echo none

    printf '\n== timings\n'
    [ -z "$current_step" ] || record_timing "$current_step (FAILED)" "${step_started[@]}"
    record_timing total 0 0
    cat "$records/timings"
    rm -r "$records"
}

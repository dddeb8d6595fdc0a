#!/bin/bash
# Checks the restored copy of a drill. Results and error messages can contain data, so the verdict has only
# fixed words, error numbers and GTIDs: one line for the transactions, and then one for each query.
set -u

# Prints the start of a query's result or error.
query() {
    mysql --no-defaults --user=root --connect-timeout=10 --default-character-set=utf8mb4 \
        --batch --skip-column-names --quick --binary-mode \
        --init-command='SET SESSION TRANSACTION READ ONLY' --execute="$1" 2>&1 | head -c 1000
}

classify() {
    local error='^ERROR ([0-9]{4}) [(]'
    case $1 in
        1) echo passed ;;
        0 | NULL | '') echo false ;;
        *) if [[ $1 =~ $error ]]; then echo "error ${BASH_REMATCH[1]}"; else echo other; fi ;;
    esac
}

# A network policy can take some seconds to admit a new pod.
for _ in 1 2 3 4 5 6; do
    [ "$(query 'SELECT 1')" = 1 ] && break
    sleep 5
done

{
    result=$(query "SELECT CONCAT('missing:', REPLACE(GTID_SUBTRACT('$EXPECTED_GTIDS', @@GLOBAL.gtid_executed), CHAR(10), ''))")
    case $result in
        missing:*) echo "$result" ;;
        *) classify "$result" ;;
    esac

    for ((index = 0; index < QUERY_COUNT; index++)); do
        variable=QUERY_$index
        classify "$(query "${!variable}")"
    done
} | tee "$VERDICT_FILE"

# shellcheck shell=bash
set -euo pipefail
#
# The `preStop` of a node: pre-stop.sh TTL LOG
#
# Requests a maintenance window and returns within 20 s. Kubernetes stops the pod even if the window
# is not granted. Its event then says only "PreStopHook failed", so the reason is appended to LOG.

owner=pod/$POD_NAME

# A grant after the restart would move primaries in vain, and keep others waiting until it expires.
# shellcheck disable=SC2317 # The shell below calls it.
withdraw() { # owner
    emberctl maintenance list --output json |
        jq --raw-output --arg owner "$1" \
            '.[] | select(.state == "waiting" and .owner == $owner).id' |
        xargs --no-run-if-empty --max-args 1 emberctl maintenance end --yes
}
export -f withdraw

request() { # option…
    local left=$((16 - SECONDS))
    status=0
    output=$(timeout --signal KILL $((left + 1)) emberctl maintenance start self --owner "$owner" \
        --timeout ${left}s --yes "$@" 2>&1) || status=$?
}

# The Service stops sending new clients before the node stops taking them.
sleep 3 &
request --ttl "$1"
# A shard refuses writes during this restart if it needs a replica and has no other one. The pod
# stops anyway, so it accepts that, and still gets an orderly handover.
if ((status != 0 && SECONDS < 10)) && [[ $output == *stops_writes* ]]; then
    request --ttl "$1" --override stops_writes
fi
if ((status != 0)); then
    printf 'preStop: %s stops without a maintenance window, because:\n%s\n' \
        "$POD_NAME" "${output:-the node has not responded}" >>"$2" || true
    # shellcheck disable=SC2016 # The inner shell expands $0.
    timeout --signal KILL 3 bash -c 'withdraw "$0"' "$owner" || true
fi
wait
exit "$status"

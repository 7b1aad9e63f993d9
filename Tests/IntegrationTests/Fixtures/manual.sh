# shellcheck shell=bash
set -euo pipefail
#
# The head of the script that ManualPage makes of a page. The script runs in an empty directory,
# which gets what the page uses of a built repository. Its arguments are the repository, the
# program, the Python of the tests, and the first port of the local cluster.

exec 2>&1
# shellcheck source-path=SCRIPTDIR source=eventually.sh
source "$1/Tests/IntegrationTests/Fixtures/eventually.sh"
mkdir -p deploy .build/release tmp
ln -s "$1/openapi" openapi
ln -s "$1/deploy/prometheus" deploy/prometheus
ln -s "$2" .build/release/ember-node
ln -s "${2%/*}/emberctl" .build/release/emberctl
printf '#!/bin/bash\nEMBER_NODE=%q exec %q "$@" --base-port %q\n' \
    "$2" "$1/deploy/local-cluster" "$4" >deploy/local-cluster
chmod +x deploy/local-cluster
export PATH=$PWD/.build/release:${3%/*}:$PATH TMPDIR=$PWD/tmp XDG_CONFIG_HOME=$PWD/config

# Both programs take an error reply for a success. `curl -sf` checks the status itself.
redis-cli() { command redis-cli -e "$@"; }
curl() {
    [[ $1 != -sf ]] || { command curl "$@"; return; }
    local status=0 headers=$TMPDIR/headers-$BASHPID
    command curl --dump-header "$headers" "$@" || status=$?
    sed -n 's/^HTTP[^ ]* \([45][0-9][0-9]\).*/\n@refused \1/p' "$headers" >&2
    return $status
}

# Writes one key of each type, with names that begin with $2 and with the value $3, through port $1.
write_all_types() {
    local command
    for command in "del $2:list $2:set $2:zset $2:stream" "set $2:string $3 ex 9000" \
        "rpush $2:list $3" "sadd $2:set $3" "zadd $2:zset 1 $3" \
        "hsetex $2:hash ex 9000 fields 1 f $3" "xadd $2:stream 1-1 f $3" \
        "xgroup create $2:stream group 0" "xreadgroup group group $3 streams $2:stream >"; do
        # shellcheck disable=SC2086
        redis-cli -c -p "$1" $command || return
    done
}

# Succeeds if the keys are as `write_all_types` with these arguments has left them.
has_all_types() {
    local command found=
    for command in "get $2:string" "lrange $2:list 0 -1" "smembers $2:set" "zrange $2:zset 0 -1" \
        "hvals $2:hash" "xrange $2:stream - +" "xpending $2:stream group"; do
        # shellcheck disable=SC2086
        found+=" $(redis-cli -c -p "$1" $command | paste -s -d ' ')"
    done
    echo "$found"
    [[ $found == " $3 $3 $3 $3 $3 1-1 f $3 1 1-1 1-1 $3 1" ]] &&
        (($(redis-cli -c -p "$1" ttl "$2:string") > 0)) &&
        (($(redis-cli -c -p "$1" httl "$2:hash" fields 1 f) > 0))
}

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
# `emberctl dev up` gets the test's ports, unless a later --base-port of the page overrides them.
# This is a script and not a function, because other programs call emberctl too.
cat >.build/release/emberctl <<END
#!/bin/bash
if [[ \$1 == dev && \$2 == up ]]; then
    export EMBER_NODE=${2@Q}
    set -- dev up --base-port $4 "\${@:3}"
fi
exec $(printf %q "${2%/*}/emberctl") "\$@"
END
printf '#!/bin/bash\nEMBER_NODE=%q exec %q "$@" --base-port %q\n' \
    "$2" "$1/deploy/local-cluster" "$4" >deploy/local-cluster
chmod +x deploy/local-cluster .build/release/emberctl
export PATH=$PWD/.build/release:${3%/*}:$PATH TMPDIR=$PWD/tmp XDG_CONFIG_HOME=$PWD/config

# Both programs take an error reply for a success. With these options, curl checks the status.
redis-cli() { command redis-cli -e "$@"; }
curl() {
    [[ $1 != -sf && $1 != --fail-with-body ]] || { command curl "$@"; return; }
    local status=0 headers=$TMPDIR/headers-$BASHPID
    command curl --dump-header "$headers" "$@" || status=$?
    sed -n 's/^HTTP[^ ]* \([45][0-9][0-9]\).*/\n@refused \1/p' "$headers" >&2
    return $status
}

# The reader has pasted the function `api` from the index. Its default port moves like all others.
eval "$(sed -n "/^api() {$/,/^}$/{s/:8001/:$(($4 + 1000))/;p}" "$1/deploy/docs/README.md")"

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

ledger_program=$1/Tests/IntegrationTests/Fixtures/ledger.py

# Starts an application that increments, appends and reads keys of all shards, through these ports.
# After `stop_ledger`, it continues the same ledger, so that it can move to a new cluster.
start_ledger() {
    python3 "$ledger_program" run "$TMPDIR/ledger" "$@" &
    ledger_process=$!
    wait_for_ledger
}

# Waits until the application has had 300 more requests acknowledged.
wait_for_ledger() {
    local count
    count=$(grep -cs reply "$TMPDIR/ledger" || true)
    eventually "((\$(grep -cs reply '$TMPDIR/ledger' || true) + 0 > ${count:-0} + 300))"
}

stop_ledger() { kill "$ledger_process" && { wait "$ledger_process" || true; }; }

# Call this when the nodes have been killed. No later write may be lost.
note_loss() { loss_time=$(date +%s.%N); }

# Stops the application, and compares the cluster at port $1 with its ledger. Only the writes
# between the time $2 (for `date -d`) and `note_loss` may be missing, and only those in the slots $3
# if these are given. Without a time, no acknowledged write may be missing.
check_ledger() {
    wait_for_ledger
    stop_ledger
    python3 "$ledger_program" check "$TMPDIR/ledger" "$1" \
        ${2:+"$(date -d "$2" +%s.%N)" "$loss_time" "${3:-0-16383}"}
}

# The recipes for disasters begin with the functions below. Their keys have the tags {b}, {c} and
# {a}, which belong to the first, second and third shard.

# Forms a secured cluster on these ports, with a new secret and a new bootstrap token. From then on,
# emberctl and redis-cli are its admin. Set EMBER_ARCHIVE_URL to use an empty prefix of a bucket.
form_secured_cluster() {
    local port folder
    folder=$(mktemp -d)
    mkdir -p "$TMPDIR/archive"
    (umask 077 && openssl rand -hex 32 >"$folder/secret" && openssl rand -hex 32 >"$folder/token")
    export EMBER_TOKEN_FILE=$folder/token EMBER_ENDPOINTS=localhost:$(($1 + 1000))
    # shellcheck disable=SC2317
    redis-cli() {
        REDISCLI_AUTH=$(<"$EMBER_TOKEN_FILE") command redis-cli -e --user bootstrap "$@"
    }
    for port; do
        ember-node --data-dir "$folder/$port" --port "$port" \
            --archive-url "${EMBER_ARCHIVE_URL:-$TMPDIR/archive}" \
            --cluster-secret-file "$folder/secret" --bootstrap-token-file "$folder/token" \
            2>"$folder/$port.log" &
    done
    for port; do emberctl wait -e "localhost:$((port + 1000))"; done
    emberctl cluster create "${@/#/127.0.0.1:}" --replicas-per-shard 0 --yes
    emberctl wait
}

# Waits until the restorable window has all writes so far.
wait_for_archive() {
    local now
    now=$(date -u +%FT%T.%3NZ)
    eventually "emberctl archive status -o json | jq -e '.windows[-1].end_at > \"$now\"'"
}

# Forms a secured cluster with two users, a function, a setting, an earlier flush and newer keys.
form_used_cluster() {
    local name port
    form_secured_cluster "$@"
    eventually 'emberctl archive status -o json | jq -e ".windows[0]"'
    (umask 077 && openssl rand -hex 32 >"$TMPDIR/password")
    for name in app former; do
        emberctl user create $name --password-file "$TMPDIR/password" --rules '~* +@all' --yes
    done
    redis-cli -p "$1" function load \
        $'#!lua name=shop\nredis.register_function("hello", function() return 7 end)'
    emberctl config set max_lag_ms=7000 --yes
    for name in '{a}kept' '{a}stale'; do write_all_types "$1" "$name" stale; done
    for port; do redis-cli -p "$port" flushall; done
    for name in '{a}kept' '{a}changed' '{b}kept' '{b}changed' '{c}kept'; do
        write_all_types "$1" "$name" old
    done
    wait_for_archive
}

# Succeeds if the cluster at port $1 is closed and has what `form_used_cluster` has left, but not
# the user `former`, which each recipe deletes.
is_recovered() {
    has_all_types "$1" '{a}kept' old && has_all_types "$1" '{b}kept' old &&
        has_all_types "$1" '{c}kept' old &&
        [[ $(redis-cli -c -p "$1" exists '{a}stale:string') == 0 ]] &&
        [[ $(command redis-cli -p "$1" get a 2>&1) == NOAUTH* ]] &&
        [[ $(REDISCLI_AUTH=$(<"$TMPDIR/password") \
            command redis-cli -p "$1" --user app fcall hello 0) == 7 ]] &&
        [[ $(redis-cli -p "$1" acl users) != *former* ]] &&
        emberctl config show -o json | jq -e '.max_lag_ms == 7000'
}

kill_node() { kill -9 "$(redis-cli -p "$1" info | grep -oP 'process_id:\K\d+')"; }

# shellcheck shell=bash
# shellcheck disable=SC2119,SC2120 # Only the stages pass the optional arguments.
set -euo pipefail
#
# What the stages share: the manual, the release, and the application. Source namespaces.sh first.

: "${folder:?}" "${repository:?}" "${page:?}"
chart=deploy/helm/ember-cluster
service=ember.ember.svc.cluster.local
# `kubectl exec -i` must not wait for a terminal.
exec </dev/null
# Python would load all CAs of the system for each connection.
export PYTHONPATH=$repository PYTHONDONTWRITEBYTECODE=1 SSL_CERT_FILE=ca.crt

# The manual

# Runs the commands under a heading, optionally changed by a script of sed.
follow() { # heading [script]
    local commands
    commands=$(blocks "$page" "$1" | sed "${2:-}")
    eval "$commands"
}

# Stages that run alone need the page's function `emberctl` too.
follow Install '/^emberctl()/!d'

# On a host with two cores, the machines have no room for the CPU requests of 13 pods.
helm() {
    [[ $1 != install || $2 != ember ]] || set -- "$@" --set resources.requests.cpu=100m
    [[ $1 != install || -z ${MORE_VALUES:-} ]] || set -- "$@" --set "$MORE_VALUES"
    command helm "$@"
}

redis-cli() { command redis-cli -e "$@"; }

# The release

# Deletes the namespace, without waiting for the pods to hand over their shards.
delete_release() {
    kubectl delete namespace ember --ignore-not-found --wait=false >/dev/null
    kubectl delete pods --all --namespace ember --grace-period 1 >/dev/null
    kubectl wait --for delete namespace/ember --timeout 3m >/dev/null
}

new_namespace() {
    delete_release
    follow Install '/^kubectl/!d'
}

change() { helm upgrade ember "$chart" --reuse-values "$@" >/dev/null; }

api() { # path [jq options] filter
    curl --silent --show-error --fail --max-time 10 --cacert ca.crt \
        --header "Authorization: Bearer $(<token)" "https://$service:7379$1" >"$folder/reply" &&
        jq --exit-status "${@:2}" "$folder/reply"
}

# The number of pods of the three shards that were installed.
pod_count() { echo $((3 * ($(<replicas) + 1))); }

pod_ids() {
    seq --format ember-%g 0 $(($(pod_count) - 1)) |
        xargs kubectl get pod -o jsonpath='{.items[*].metadata.uid}' | tr ' ' '\n'
}

# Prints the pod of the first primary that meets the condition.
primary() { # [jq condition]
    api '/v1/nodes?role=primary' -r "first(.nodes[] | select(${1:-true}).address | split(\".\")[0])"
}

pods_are_members() {
    local count
    count=$(kubectl get statefulset ember -o jsonpath='{.spec.replicas}')
    kubectl get pods --selector app.kubernetes.io/component=node -o json | jq --exit-status \
        "[.items[] | select(.metadata.deletionTimestamp == null).status.containerStatuses[0].ready]
        == [range($count) | true]" && api /v1/cluster ".node_count == $count"
}

await_health() {
    await "all pods are ready members" pods_are_members
    check "the cluster is healthy" emberctl wait --healthy --timeout 3m
}

# Kills a primary's process, but not its witness. The image has no pkill.
kill_primary() {
    local pod earlier restarts count='jsonpath={.status.containerStatuses[0].restartCount}'
    pod=$(primary)
    restarts=$(kubectl get pod "$pod" -o "$count")
    earlier=$(api /v1/failovers '[.operations[].id]')
    # shellcheck disable=SC2016 # The shell in the pod expands it.
    kubectl exec "$pod" -- bash -c \
        'kill -KILL $(grep -lx ember-node /proc/[0-9]*/comm | cut -d/ -f3)' || true
    # shellcheck disable=SC2016 # The variable is one of jq.
    await "the witness has reported the crash of $pod" api /v1/failovers \
        --argjson earlier "$earlier" '.operations[0] | select(.id | IN($earlier[]) | not).failover
        | .cause == "process_ended" and .lost_bytes_accuracy == "exact"'
    # Until the kubelet notices the crash, it calls the pod ready.
    check "its container has restarted" \
        kubectl wait "pod/$pod" --for "$count=$((restarts + 1))" --timeout 2m
}

refuses() { # message command…
    local output
    ! output=$("${@:2}" 2>&1) && grep -F -- "$1" <<<"$output"
}

# The application

# 20,000 keys that are written once, and must then survive all stages.
keys() { python3 "$repository/Tests/System/Packaging/keys.py" "$1" "$service:6379" .; }

# The application runs on the hub, unless a stage puts a command such as nsenter here.
launcher=()

start_application() { # client of application.py, address
    client=("$@")
    rm -f ledger
    "${launcher[@]}" python3 -m Tests.System.Kubernetes.application run "$@" 2>application.log &
    application=$!
    await_writes
}

# With the default values, redis-py must hide a planned change from the application.
start_for_planned_change() { start_application default-cluster "$service:6379"; }

replies() { grep -cs reply ledger || [[ -e ledger ]] || echo 0; }
has_replies() { (($(replies) > $1)); }
await_writes() { await "the application writes" has_replies $(($(replies) + 300)); }

check_ledger() {
    "${launcher[@]}" python3 -m Tests.System.Kubernetes.application check "${client[@]}" >summary
}

stop_application() {
    await_writes
    kill "$application"
    wait "$application" || true
    check "no acknowledged write is lost" check_ledger
    note "    $(<summary)"
}

summary_has() { jq --exit-status "$1" summary || { tail -n 20 application.log && false; }; }
expect() { check "$1" summary_has "$2"; } # claim, jq condition

stop_after_planned_change() {
    await_health
    stop_application
    expect "the application has seen no error" '.errors == 0'
    check "the other keys are unchanged" keys check
}

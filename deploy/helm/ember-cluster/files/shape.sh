# shellcheck shell=bash
set -euo pipefail
#
# The hooks of the chart: shape.sh shrink|set NAME DOMAIN PODS SCHEDULES OPTION…
#
# The pods are NAME-0.DOMAIN and so on. The options are those of `emberctl spec set`. SCHEDULES has
# a line NAME:CRON:KEEP:KEEP_FOR for each schedule of backups. Both steps can be repeated, and
# Helm's `--timeout` limits them.

step=$1 name=$2 domain=$3 pod_count=$4 schedules=$5
spec=("${@:6}")

# Prints the address, role, slot count and health of the members whose pods stay, or go.
members() { # stay|go
    emberctl node list | awk -v fate="$1" -v count="$pod_count" -v pattern="^$name-[0-9]+[.]" \
        -v start=$((${#name} + 2)) '
        # The dot must go, or awk reads "3.e2e" as 300.
        { split(substr($2, start), parts, ".") }
        $2 ~ pattern && (parts[1] + 0 < count) == (fate == "stay") {
            print $2, $4, $6, $8
        }'
}

# Runs before Kubernetes stops the highest pods, whatever they hold.
shrink() {
    local leaving address role slot_count
    if ! leaving=$(members go); then
        # Argo CD also runs this before the install. An upgrade may also be what mends a cluster.
        # A missing name proves that no pod goes only while other names are found.
        if getent hosts kubernetes.default.svc >/dev/null; then
            getent hosts "$name-$pod_count.$domain" >/dev/null || return 0
        fi
        echo "no node answers, and $name-$pod_count may have to leave the cluster first" >&2
        return 1
    fi
    [[ -n $leaving ]] || return 0
    # A spec that is refused must leave no marks. They come first, because they choose the shards
    # that are emptied.
    emberctl spec set "${spec[@]}" --dry-run >/dev/null
    while read -r address _; do emberctl node set "$address" --leaving --yes; done <<<"$leaving"
    emberctl spec set "${spec[@]}" --yes
    while [[ -n $leaving ]]; do
        while read -r address role slot_count _; do
            # The removal is refused while the node still has replicas, or its vote is needed.
            [[ $role != primary,leaving || $slot_count != 0 ]] ||
                emberctl node remove "$address" --yes || true
        done <<<"$leaving"
        emberctl spec plan || true
        sleep 2
        until leaving=$(members go); do sleep 2; done
    done
}

# A shrink that was given up has left its marks, and the cluster would go on emptying these nodes.
unmark() { # MEMBERS
    local address role
    while read -r address role _; do
        [[ $role != *,leaving ]] || emberctl node set "$address" --staying --yes || return
    done <<<"$1"
}

set_schedules() {
    local schedule cron keep keep_for
    [[ -n $schedules ]] || return 0
    while IFS=: read -r schedule cron keep keep_for; do
        emberctl backup schedule set "$schedule" "$cron" --keep "$keep" \
            ${keep_for:+--keep-for "$keep_for"} --yes
    done <<<"$schedules"
}

# Waits for all pods, so that the planner can choose among all their zones.
set_spec() {
    local staying
    until staying=$(members stay) && unmark "$staying" &&
        (($(grep -c ' alive$' <<<"$staying") >= pod_count)); do
        echo "waiting for $pod_count members; a pod that has left needs its volume claim deleted"
        sleep 2
    done
    emberctl spec set "${spec[@]}" --yes
    set_schedules
}

if [[ $step == shrink ]]; then shrink; else set_spec; fi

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

# Marking a node as leaving can have the same risks as the smaller spec.
overrides=()
for index in "${!spec[@]}"; do
    [[ ${spec[index]} != --override ]] || overrides+=("${spec[@]:index:2}")
done

# Prints the members whose pods stay, or go, as a JSON array.
members() { # stay|go
    emberctl node list --output json |
        jq --arg fate "$1" --arg name "$name" --argjson count "$pod_count" 'map(
            (.host | capture("^\($name)-(?<ordinal>[0-9]+)[.]").ordinal | tonumber) as $ordinal
            | select(($ordinal < $count) == ($fate == "stay")))'
}

addresses() { # MEMBERS [CONDITION]
    jq --raw-output ".[] | select(${2:-true}).address" <<<"$1"
}

mark() { # MEMBERS
    local address
    for address in $(addresses "$1"); do
        emberctl node set "$address" --leaving "${overrides[@]}" --yes || return
    done
}

unmark() { # MEMBERS
    local address
    for address in $(addresses "$1" .is_leaving); do
        emberctl node set "$address" --staying --yes || return
    done
}

# Drains the highest-numbered pods before Kubernetes stops them.
shrink() {
    local leaving address
    if ! leaving=$(members go); then
        # Argo CD also runs this hook before the install, and an upgrade may be needed to repair a
        # cluster that is down. A failed DNS lookup proves that no pod will be removed only if DNS
        # works.
        if getent hosts kubernetes.default.svc >/dev/null; then
            getent hosts "$name-$pod_count.$domain" >/dev/null || return 0
        fi
        echo "no node responds, so $name-$pod_count cannot be safely removed if it exists" >&2
        return 1
    fi
    [[ $leaving != '[]' ]] || return 0
    # Validate the spec first, so that a rejected spec leaves no nodes marked as leaving. Then mark
    # the nodes before setting the spec, because the marks decide which shards are drained.
    emberctl spec set "${spec[@]}" --dry-run >/dev/null
    if ! { mark "$leaving" && emberctl spec set "${spec[@]}" --yes; }; then
        unmark "$(members go)"
        return 1
    fi
    while [[ $leaving != '[]' ]]; do
        for address in $(addresses "$leaving" '.role == "spare"'); do
            # The removal is refused while the node's vote is needed.
            emberctl node remove "$address" --yes || true
        done
        emberctl spec plan || true
        sleep 2
        until leaving=$(members go); do sleep 2; done
    done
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
    # An aborted scale-down leaves nodes marked as leaving. Unmark them to stop the drain.
    until staying=$(members stay) && unmark "$staying" &&
        (($(addresses "$staying" '.health == "alive"' | wc -l) >= pod_count)); do
        echo "waiting for $pod_count members; to re-add a removed pod, delete its volume claim"
        sleep 2
    done
    emberctl spec set "${spec[@]}" --yes
    set_schedules
}

if [[ $step == shrink ]]; then shrink; else set_spec; fi

# shellcheck shell=bash
set -euo pipefail
#
# Sourced by the scripts that try a deployment on hosts of their own. They need root,
# and work in `$folder`.
#
# Each host is a network namespace on 10.0.0.0/24. The host `switch` has the bridge, and the script
# runs its own clients there. DEBIAN_ROOT names where the fresh Debian is kept between runs.

# shellcheck source-path=SCRIPTDIR source=../../../deploy/lib/prepare.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../../deploy/lib/prepare.sh"

((EUID == 0)) || fail "namespaces need root"
ensure_packages ip=iproute2 mmdebstrap=mmdebstrap curl=curl jq=jq

# The mounts and the names of the hosts end with the script.
if [[ -z ${HAS_OWN_MOUNTS:-} ]]; then
    HAS_OWN_MOUNTS=yes exec unshare --mount --propagation private "$0" "$@"
fi
mkdir -p /run/netns
mount -t tmpfs hosts /run/netns

folder=$(mktemp -d) debian_root=${DEBIAN_ROOT:-$repository/.build/debian-root}

finish() {
    local status=$? host
    # A second signal would leave the hosts running.
    trap '' HUP INT TERM
    # The shell would report each process that is killed.
    {
        for host in $(ip netns list | cut -d' ' -f1); do power_off "$host"; done
        jobs -rp | xargs -r kill || true
        wait
    } 2>/dev/null
    ! declare -F clean_up >/dev/null || clean_up
    findmnt --list --noheadings --output TARGET | grep "^$folder/" | tac | xargs -r umount || true
    if ((status == 0)); then rm -rf --one-file-system "$folder"; else note "logs: $folder"; fi
}
trap finish EXIT

# Prints the directory of a minimal Debian 12, or of the named release. Its apt has the proxy and
# the date rules of ours.
# shellcheck disable=SC2120 # Most callers name no release.
fresh_debian() { # [codename]
    local debian_root=$debian_root${1:+-$1}
    if [[ ! -d $debian_root ]]; then
        note "making a fresh Debian in $debian_root"
        apt-config dump | { grep -Ei '^Acquire::(check-|https?::)' || true; } >"$folder/apt.conf"
        mkdir -p "${debian_root%/*}"
        rm -rf --one-file-system "$debian_root.new"
        mmdebstrap --quiet --variant=minbase --aptopt="$folder/apt.conf" "${1:-bookworm}" \
            "$debian_root.new" >&2 || fail "mmdebstrap has failed"
        mv "$debian_root.new" "$debian_root"
    fi
    echo "$debian_root"
}

# Mounts `$folder/NAME`, which begins as a copy of the layers, the topmost first.
overlay() { # name layer[:layer…]
    mkdir "$folder/$1"{,.upper,.work}
    mount -t overlay overlay "$folder/$1" \
        -o "lowerdir=$2,upperdir=$folder/$1.upper,workdir=$folder/$1.work"
}

add_switch() {
    ip netns add switch
    ip -n switch link add name bridge0 type bridge
    ip -n switch address add 10.0.0.254/24 dev bridge0
    ip -n switch link set bridge0 up
    ip -n switch link set lo up
}

add_host() { # name address
    ip netns add "$1"
    ip -n switch link add name "$1" type veth peer name eth0 netns "$1"
    ip -n switch link set "$1" master bridge0 up
    ip -n "$1" address add "$2/24" dev eth0
    ip -n "$1" link set eth0 up
    ip -n "$1" link set lo up
}

# Only the network changes, so the command sees the script's mounts.
in_network() { nsenter --net="/run/netns/$1" "${@:2}"; }

# The link goes first, so that no process can say goodbye.
power_off() { # host
    [[ $1 == switch ]] || ip -n switch link set "$1" down 2>/dev/null || true
    ip netns pids "$1" | xargs -r kill -KILL 2>/dev/null || true
}

# Repeats the command until it succeeds.
await() { # claim command…
    local deadline=$((SECONDS + 120))
    until "${@:2}" >"$folder/attempt" 2>&1; do
        ((SECONDS < deadline)) || { cat "$folder/attempt" >&2 && fail "still not true: $1"; }
        sleep 0.5
    done
    note "ok: $1"
}

check() { # claim command…
    "${@:2}" >"$folder/attempt" 2>&1 || { cat "$folder/attempt" >&2 && fail "not true: $1"; }
    note "ok: $1"
}

# Prints the `sh` blocks under a heading of a page.
blocks() { # page heading
    awk -v heading="$2" '
        /^```/ { is_fenced = !is_fenced; is_shell = $0 == "```sh"; next }
        !is_fenced && /^#+ / { sub(/^#+ /, ""); is_wanted = $0 == heading }
        is_fenced && is_shell && is_wanted { print; found = 1 }
        END { exit !found }' "$repository/$1" || fail "$1 has no commands under '$2'"
}

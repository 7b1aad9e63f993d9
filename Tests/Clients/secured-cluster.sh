# shellcheck shell=bash
set -euo pipefail
#
# Sourced by the scripts that try clients against nodes that are set up as deploy/docs/security.md
# says. They work in `$folder`, which has ca.crt, and use the ports from 16601 on. EMBER_NODE names
# a program that is built already.

# shellcheck source-path=SCRIPTDIR source=../../deploy/lib/prepare.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../deploy/lib/prepare.sh"

ensure_packages curl=curl jq=jq openssl=openssl
ensure_python_tools "$repository/Tests/Clients/python-tools.txt" venv-clients
[[ -n ${EMBER_NODE:-} ]] || build_release ember-node
program=$(realpath "${EMBER_NODE:-$program}")
unset EMBER_NODE # A node would read it as a setting.

umask 077
folder=$(mktemp -d) pids=() api=https://127.0.0.1:17601
cd "$folder"
export CURL_CA_BUNDLE=$folder/ca.crt no_proxy=127.0.0.1

stop_nodes() {
    local pid has_crashed=0
    for pid in "${pids[@]}"; do kill "$pid" || has_crashed=1; done
    wait
    pids=()
    ((has_crashed == 0)) || fail "a process has ended by itself; the logs are in $folder"
}
finish() {
    local status=$?
    ((status == 0)) || note "failed; the logs are in $folder"
    stop_nodes
    ((status != 0)) || rm -rf "$folder"
}
trap finish EXIT

issue() { # name [openssl options]
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 \
        -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" "${@:2}" 2>/dev/null
}
issue ca -addext keyUsage=keyCertSign
issue node -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE \
    -addext subjectAltName=DNS:localhost,IP:127.0.0.1
openssl rand -base64 32 >secret
openssl rand -hex 32 >token
bootstrap=$(<token)

await() { # command…
    local deadline=$((SECONDS + 60))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < deadline)) || fail "still failing after a minute: $*"
        sleep 0.2
    done
}

as_admin() { # path [curl options]
    curl --silent --show-error --fail-with-body --header "Authorization: Bearer $bootstrap" \
        "$api$1" "${@:2}"
}

start_node() { # port
    "$program" --data-dir "data/$1" --port "$1" --cluster-secret-file secret \
        --bootstrap-token-file token --tls-cert-file node.crt --tls-key-file node.key 2>>"$1.log" &
    pids+=($!)
}

# Blank nodes, in place of those that run. Sets `addresses`.
start_nodes() { # count
    local port
    stop_nodes
    rm -rf data
    addresses=()
    for ((port = 16601; port < 16601 + $1; port++)); do
        start_node $port
        addresses+=("127.0.0.1:$port")
    done
    await_ready
}

await_ready() {
    local address
    for address in "${addresses[@]}"; do
        await curl --fail "https://127.0.0.1:$((${address#*:} + 1000))/readyz"
    done
}

# Makes a user with a role, and prints the secret of its token.
make_token() { # name role
    as_admin "/v1/users/$1" --request PUT --json "{\"role\": \"$2\"}" >/dev/null
    as_admin /v1/tokens --json "{\"name\": \"$1\", \"user\": \"$1\"}" | jq --exit-status -r .secret
}

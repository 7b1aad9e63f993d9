# shellcheck shell=bash
set -euo pipefail
#
# What the benchmark programs do before they measure: read the command line, build the node in
# release, install what they compare it with. It is sourced; the program defines `usage` first.

# shellcheck source-path=SCRIPTDIR source=../../deploy/lib/prepare.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../deploy/lib/prepare.sh"

# launch NAME "PART…" PROBE=PACKAGE… -- ARGUMENT…
# A part that begins with -- is an option that takes a number, as --rounds does.
launch() {
    local name=$1 parts=" $2 --rounds " packages=() arguments=() options
    shift 2
    while [[ $1 != -- ]]; do
        packages+=("$1")
        shift
    done
    shift
    while (($# > 0)); do
        case $1 in
        --help | -h)
            usage
            exit 0
            ;;
        *)
            [[ $parts == *" $1 "* ]] || fail "unknown argument '$1'; see --help"
            arguments+=("$1")
            if [[ $1 == --* ]]; then
                [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || fail "$1 needs a positive number; see --help"
                arguments+=("$2")
                shift
            fi
            ;;
        esac
        shift
    done
    [[ $name != backups || -n ${EMBER_NODE:-} ]] || build_release emberctl
    built EMBER_NODE ember-node
    if [[ $name == control ]]; then
        built EMBER_SIM ember-sim
        built BARE_COMMIT bare-commit
    fi
    ensure_packages py:urllib.request=python3 curl=curl jq=jq "${packages[@]}"
    PATH=$PATH:/usr/sbin # where Debian keeps some servers
    export PATH
    # The node takes variables that begin with EMBER_ for settings, and warns of unknown ones.
    export CHECKER=${EMBER_SIM:-} BARE_COMMIT
    unset EMBER_SIM
    exec /usr/bin/python3 -B "$repository/Tests/Benchmarks/$name.py" \
        "$(realpath "$EMBER_NODE")" "${arguments[@]}"
}

# Sets the variable $1 to the release build of the product $2, unless it names a program already.
built() {
    local program=${!1:-}
    [[ -n $program ]] || build_release "$2"
    [[ -x $program ]] || fail "$1=$program is not a program"
    printf -v "$1" %s "$program"
}

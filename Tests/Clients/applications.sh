# shellcheck shell=bash
set -euo pipefail
#
# Starts the checks that run other people's applications. It is sourced.

# shellcheck source-path=SCRIPTDIR source=../../deploy/lib/prepare.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../deploy/lib/prepare.sh"

# launch MODULE ARGUMENT…
launch() {
    local product program=${EMBER_NODE:-}
    [[ -n $program ]] || for product in emberctl ember-node; do build_release $product; done
    ensure_packages redis-cli=redis-tools redis-server=redis-server
    ensure_python_tools "$repository/Tests/Clients/applications.txt" venv-applications
    PYTHONPATH=$repository/Tests/Benchmarks exec python3 -B "$repository/Tests/Clients/$1.py" \
        "$(realpath "$program")" "${@:2}"
}

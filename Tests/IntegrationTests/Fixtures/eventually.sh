# shellcheck shell=bash
set -euo pipefail
#
# Pages of the manual and transcripts both begin with this file.

# Polls a condition until it holds, for at most a minute. The condition only reads state that
# arrives later, such as a line in a log. It never writes and never checks keys, because a second
# try would hide a fault. To wait for the cluster itself, use `emberctl wait`.
eventually() {
    local deadline=$((SECONDS + 60)) output
    until output=$(eval "$*" 2>&1); do
        if ((SECONDS >= deadline)); then
            printf 'still not true after a minute: %s\n%s\n' "$*" "$output"
            exit 1
        fi
        sleep 0.1
    done
}

# shellcheck shell=bash
set -euo pipefail
#
# What the scripts of this repository need from a machine, in one place. It is sourced, and each
# function does nothing, silently, when there is nothing to do:
#
#   require_swift                  a toolchain of at least `swift_minimum` is first in PATH
#   ensure_packages PROBE=PACKAGE  Debian packages whose probe is missing (see `is_present`)
#   ensure_build_packages          all that compiling takes; it fails on an unsuitable system
#   ensure_python_tools FILE [DIR] a private environment in .build/DIR (venv), first in PATH
#   ensure_conda_tools DIR PACKAGE programs that Debian lacks, in .build/DIR/bin; needs micromamba
#
# It also sources build.sh, which has the functions that compile.

swift_minimum=6.2

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)

note() { printf '%s\n' "$*" >&2; }

fail() {
    note "${0##*/}: $*"
    exit 1
}

# True when version $1 is at least version $2.
version_at_least() {
    [[ $(printf '%s\n%s\n' "$2" "$1" | sort --version-sort | head -n 1) == "$2" ]]
}

require_swift() {
    local directory output version advice
    advice="install Swift $swift_minimum or newer from https://swift.org/install"
    if ! command -v swift >/dev/null; then
        # The usual places of a toolchain that a login shell would have put into PATH.
        for directory in "${HOME:-}/.local/share/swiftly/bin" /opt/swift/usr/bin \
            /usr/local/swift/usr/bin; do
            if [[ -x $directory/swift ]]; then
                PATH=$directory:$PATH
                export PATH
                break
            fi
        done
    fi
    command -v swift >/dev/null ||
        fail "no Swift toolchain found; $advice and put its bin directory into PATH"
    output=$(swift --version 2>&1) || true
    version=$(sed -n 's/.*Swift version \([0-9][0-9.]*\).*/\1/p' <<<"$output")
    [[ -n $version ]] || fail "'swift --version' gave no version, but: $output; $advice"
    version_at_least "$version" "$swift_minimum" ||
        fail "Swift $version is too old; $advice"
}

# A probe is an absolute path, `pc:NAME` for a pkg-config module, `py:NAME` for a module of the
# system's Python, or the name of a command.
is_present() {
    case $1 in
    /*) [[ -e $1 ]] ;;
    pc:*) command -v pkg-config >/dev/null && pkg-config --exists "${1#pc:}" ;;
    py:*) [[ -x /usr/bin/python3 ]] && /usr/bin/python3 -c "import ${1#py:}" 2>/dev/null ;;
    *) command -v "$1" >/dev/null ;;
    esac
}

ensure_packages() {
    local pair missing=()
    for pair in "$@"; do
        is_present "${pair%%=*}" || missing+=("${pair#*=}")
    done
    ((${#missing[@]} == 0)) && return
    command -v apt-get >/dev/null ||
        fail "please install what Debian calls: ${missing[*]} (apt-get is not available here)"

    local as_root=()
    if ((EUID != 0)); then
        { command -v sudo >/dev/null && { sudo -n true 2>/dev/null || [[ -t 0 ]]; }; } ||
            fail "please run as root: apt-get install ${missing[*]}"
        as_root=(sudo)
    fi
    note "installing ${missing[*]}"
    # Sent to one root shell, so that the policy below is removed whatever happens to apt.
    local status=0
    "${as_root[@]}" bash -s -- "${missing[@]}" <<'ROOT' >&2 || status=$?
set -euo pipefail
export DEBIAN_FRONTEND=noninteractive

# Packages like redis-server start a service. We want its program and nothing that runs: the
# policy stops the start now, `disable` the one at the next boot. A service that was there
# before us is left alone.
policy=/usr/sbin/policy-rc.d
if [[ ! -e $policy ]]; then
    trap 'rm -f "$policy"' EXIT
    printf '#!/bin/sh\nexit 101\n' >"$policy"
    chmod 755 "$policy"
fi

install_packages() {
    apt-get install -y -qq --no-install-recommends -o Dpkg::Use-Pty=0 \
        -o DPkg::Lock::Timeout=120 "$@" >"$log" 2>&1
}
log=$(mktemp)
# The lists of a fresh image are empty and those of an old one are stale: one retry for both.
if ! install_packages "$@"; then
    apt-get update -qq || true
    install_packages "$@" || { tail -n 20 "$log"; exit 1; }
fi
rm -f "$log"

for package in "$@"; do
    if [[ -e /lib/systemd/system/$package.service && -d /run/systemd/system ]]; then
        systemctl disable --now --quiet "$package.service" || true
    fi
done
ROOT
    ((status == 0)) || fail "apt-get could not install: ${missing[*]}"
    hash -r
}

# Several tools of PyPI, away from the system's Python. The list is kept beside the environment, so
# that a changed list is installed again and an unchanged one costs nothing.
ensure_python_tools() {
    local list=$1 name=.build/${2:-venv}
    local venv=$repository/$name
    if ! cmp --silent "$list" "$venv/installed.txt" || ! "$venv/bin/python3" -c '' 2>/dev/null; then
        ensure_packages py:ensurepip=python3-venv
        note "installing Python tools into $name"
        mkdir -p "$repository/.build"
        /usr/bin/python3 -m venv --clear "$venv"
        "$venv/bin/python3" -m pip install --quiet --disable-pip-version-check \
            --requirement "$list" >&2 ||
            fail "pip could not install $list into $name; check the network and run again"
        cp "$list" "$venv/installed.txt"
    fi
    export PATH=$venv/bin:$PATH
}

# Installs packages of conda-forge. Users may lack micromamba, so the README's commands never call
# this function.
ensure_conda_tools() {
    local prefix=$repository/.build/$1 packages=("${@:2}")
    [[ $(cat "$prefix/installed.txt" 2>/dev/null) != "${packages[*]}" ]] || return 0
    is_present micromamba || fail "please install micromamba, to get ${packages[*]}"
    note "installing ${packages[*]} into .build/$1"
    rm -rf "$prefix"
    micromamba create --quiet --yes --prefix "$prefix" --channel conda-forge "${packages[@]}" >&2 ||
        fail "micromamba could not install ${packages[*]}; check the network and run again"
    echo "${packages[*]}" >"$prefix/installed.txt"
}

# The C libraries: the name for pkg-config, the oldest version that we have tested, and the package.
libraries=(
    "libmicrohttpd 0.9.75 libmicrohttpd-dev"
    "jansson 2.14 libjansson-dev"
    "libsodium 1.0.18 libsodium-dev"
    "gnutls 3.7 libgnutls28-dev"
    "libcurl 7.88 libcurl4-gnutls-dev"
    "libzstd 1.5 libzstd-dev"
    "libxxhash 0.8 libxxhash-dev"
    "yaml-0.1 0.2.5 libyaml-dev"
    "libisal 2.30 libisal-dev"
    "lua5.1 5.1.5 liblua5.1-0-dev"
    "lua5.1-bitop 1.0.2 lua-bitop-dev"
    "jemalloc 5.3 libjemalloc-dev"
)

refuse_system() {
    fail "cannot compile on this system, because $1. Compile on Debian 12 or 13." \
        "For other Linux systems, use the tarball; see deploy/docs/install.md"
}

require_library_versions() {
    local library name minimum found outdated=''
    for library in "${libraries[@]}"; do
        read -r name minimum _ <<<"$library"
        found=$(pkg-config --modversion "$name")
        version_at_least "$found" "$minimum" || outdated+=", $name $found (needs $minimum)"
    done
    [[ -z $outdated ]] || refuse_system "these libraries are too old: ${outdated#, }"
}

# What compiling takes, for every script that compiles.
ensure_build_packages() {
    # Installing the libraries by hand would not help, because we use Debian's names for Lua's.
    is_present apt-get || refuse_system "it is not based on Debian"
    # The versions of the other libraries are known only after installing them.
    local glibc
    glibc=$(getconf GNU_LIBC_VERSION)
    version_at_least "${glibc#* }" 2.36 || refuse_system "its $glibc is older than Debian 12's"
    require_swift
    local library name package probes=()
    for library in "${libraries[@]}"; do
        read -r name _ package <<<"$library"
        probes+=("pc:$name=$package")
    done
    # Swift links with gold, which Debian 13 has moved out of binutils.
    ensure_packages /etc/ssl/certs/ca-certificates.crt=ca-certificates git=git \
        ld.gold=binutils-gold pkg-config=pkg-config "${probes[@]}"
    require_library_versions
}

# shellcheck source-path=SCRIPTDIR source=build.sh
source "$repository/deploy/lib/build.sh"

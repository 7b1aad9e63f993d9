# shellcheck shell=bash disable=SC2154  # prepare.sh sources this file, and sets `repository`.
set -euo pipefail
#
# Every script compiles through these functions, so that they all reuse each other's build products:
#
#   build_node_and_cli    ember-node and emberctl
#   build_product NAME    one executable
#   build_tests           all executables and the test runner
#
# Each sets `binaries` to the directory of the result. BUILD_VARIANT chooses how they compile:
#
#   shared       the default, for the first run, the tests and CI; see the end of Package.swift
#   production   fully optimized and with line tables, for packages and benchmarks
#   debug        unoptimized, with checks of overlapping accesses and of unsafe buffers' bounds
#   sanitized    debug, under AddressSanitizer
#   mutants      shared, in a directory of its own; Tests/Mutants/run adds the planted bugs

# Warnings are errors while this file exists. Changing that recompiles everything, so the choice is
# kept with the build products, where all scripts and shells find the same answer.
warnings_as_errors=$repository/.build/warnings-as-errors

treat_warnings_as_errors() {
    mkdir -p "${warnings_as_errors%/*}"
    touch "$warnings_as_errors"
}

# One compiler per core, as long as each has about 1.5 GiB of memory.
build_jobs() {
    local cores memory_kib jobs
    cores=$(nproc)
    memory_kib=$(sed -n 's/^MemAvailable: *\([0-9]*\) kB/\1/p' /proc/meminfo)
    jobs=$((memory_kib / (1536 * 1024)))
    ((jobs > cores)) && jobs=$cores
    ((jobs < 1)) && jobs=1
    echo "$jobs"
}

# Sets `build_command` and `binaries` for BUILD_VARIANT.
choose_build() {
    local variant=${BUILD_VARIANT:-shared} configuration=release is_shared=0 flag flags options
    # The state machines are generic, and only cross-module optimization specializes them, which
    # saves an idle leader a fifth of its time. Exclusivity checks would cost the data path 5 %.
    local optimized=(-cross-module-optimization -enforce-exclusivity=unchecked)
    # Unoptimized code compiles in half the time when one compiler process reads each module once.
    local whole_module=(-index-ignore-system-modules -whole-module-optimization -disable-batch-mode
        -no-emit-module-separately-wmo)
    # Debug information takes time to compile, and a backtrace's functions can be named without it.
    options=(-debug-info-format none)
    case $variant in
    shared | mutants)
        is_shared=1
        flags=("${optimized[@]}" "${whole_module[@]}")
        ;;
    production)
        options=()
        flags=("${optimized[@]}" -gline-tables-only)
        ;;
    debug)
        configuration=debug
        flags=("${whole_module[@]}" -num-threads 2)
        ;;
    sanitized)
        configuration=debug
        options=(--sanitize address)
        flags=("${whole_module[@]}" -num-threads 2 -gline-tables-only -DEMBER_SANITIZED)
        ;;
    *) fail "BUILD_VARIANT is '$variant'; use shared, production, debug or sanitized" ;;
    esac
    for flag in "${flags[@]}"; do options+=(-Xswiftc "$flag"); done

    local scratch=$repository/.build
    [[ $variant == shared ]] || scratch+=/variants/$variant
    binaries=$scratch/$configuration
    local is_strict=0
    [[ ! -e $warnings_as_errors ]] || is_strict=1
    # Swift 6.4 has another default build system, whose files are not where our scripts look.
    options+=(--build-system native)
    # The compiler allocates all the time, so it is faster with jemalloc and huge pages.
    build_command=(env "EMBER_SHARED_BUILD=$is_shared" "EMBER_WARNINGS_AS_ERRORS=$is_strict"
        MALLOC_CONF=thp:always "LD_PRELOAD=$(pkg-config --variable=libdir jemalloc)/libjemalloc.so"
        swift build --package-path "$repository" --scratch-path "$scratch"
        --configuration "$configuration" --jobs "$(build_jobs)" "${options[@]}")
}

# Prints two numbers: the bytes of Swift source that have been compiled, and those that have not.
# SwiftPM's own count of steps is no measure, because one step can take a second or three minutes.
compiled_bytes() {
    local list module compiled=() pending=()
    # `binaries` is a link to this directory, but only after the first build.
    for list in "${binaries%/*}"/*-linux-*/"${binaries##*/}"/*.build/sources; do
        module=${list%.build/sources}
        if [[ -e ${module%/*}/Modules/${module##*/}.swiftmodule ]]; then
            compiled+=("$list")
        else
            pending+=("$list")
        fi
    done
    echo "$(listed_bytes "${compiled[@]}") $(listed_bytes "${pending[@]}")"
}

# The total size of the files that the given lists name. A file may have been deleted since.
listed_bytes() {
    { cat /dev/null "$@" | xargs --no-run-if-empty cat || true; } 2>/dev/null | wc --bytes
}

# Reports the progress of the build until standard input ends: on a terminal in one line that is
# redrawn, and otherwise in one line a minute.
show_progress() {
    local start=$SECONDS interval=60 format='  %s\n' before compiled pending elapsed text
    if [[ -t 2 ]]; then
        interval=5
        format='\r\033[K  %s'
    fi
    read -r before _ < <(compiled_bytes)
    # `read` has a status above 128 after a timeout.
    while read -r -t "$interval" || (($? > 128)); do
        read -r compiled pending < <(compiled_bytes)
        compiled=$((compiled - before))
        elapsed=$((SECONDS - start))
        printf -v text '%d:%02d elapsed' $((elapsed / 60)) $((elapsed % 60))
        # SwiftPM lists the modules during the first minute, so an earlier estimate would be wrong.
        # It also needs a tenth of the code, because a module counts only when it is finished.
        if ((9 * compiled >= pending && pending > 0 && elapsed >= 60)); then
            text+=", $((100 * compiled / (compiled + pending))) % compiled"
            text+=", about $((elapsed * pending / compiled / 60 + 1)) min left"
        fi
        # shellcheck disable=SC2059
        printf "$format" "$text" >&2
    done
    [[ ! -t 2 ]] || printf '\r\033[K' >&2
}

# Compiles $1, which is a name for messages. The other arguments go to `swift build`.
build() {
    ensure_build_packages
    choose_build
    local log=${binaries%/*}/build.log
    mkdir -p "${log%/*}"
    note "building $1; the compiler's output goes to ${log#"$PWD"/}"
    # The pipe carries nothing. It stays open as descriptor 3, and so tells when the build ends.
    if ! "${build_command[@]}" "${@:2}" 3>&1 >"$log" 2>&1 | show_progress; then
        { grep -av '^\[[0-9]*/[0-9]*\]' "$log" || true; } | tail -n 60 >&2
        fail "the build of $1 failed; the whole output is in $log"
    fi
}

# A binary shows its commit in `/version`, with `-dirty` if there are uncommitted changes.
write_commit() {
    local name
    for name in "$@"; do
        git -C "$repository" describe --always --dirty --exclude='*' \
            >"$binaries/$name.commit" 2>/dev/null || rm -f "$binaries/$name.commit"
    done
}

build_node_and_cli() {
    EMBER_NODE_AND_CLI_ONLY=1 build "ember-node and emberctl"
    write_commit ember-node emberctl
}

# Further arguments go to `swift build`.
build_product() {
    build "$1" --product "$@"
    write_commit "$1"
}

build_tests() {
    build "the tests" --build-tests
    write_commit ember-node emberctl
}

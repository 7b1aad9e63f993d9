# shellcheck shell=bash
set -euo pipefail
#
# Fresh Debian machines that boot systemd. Source namespaces.sh first.

: "${folder:?}"
ensure_packages systemd-nspawn=systemd-container

# The machines see only this control group, and it is removed at the end.
cgroup=$(findmnt --types cgroup2 --first-only --noheadings --output TARGET)
cgroup+=$(sed -n 's/^0:://p' /proc/self/cgroup)/ember-machines-$$
mkdir "$cgroup"
clean_up() {
    await "the machines are off" grep -qx 'populated 0' "$cgroup/cgroup.events"
    find "$cgroup" -depth -type d -delete
}

# The machines reach no mirror, so apt's cache gets what the package depends on.
make_disk() { # package
    local root
    root=$(fresh_debian)
    overlay disk "$root"
    cp "$1" "$folder/disk/root/"
    chroot "$folder/disk" bash -e >"$folder/disk.log" 2>&1 <<'END' || fail "apt has failed"
apt-get update
DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends systemd curl jq
apt-get install -y --download-only /root/*.deb
: >/etc/machine-id
# A system call that the unit forbids shall end the node, so that it cannot go unnoticed.
mkdir /etc/systemd/system/ember@.service.d
printf '[Service]\nSystemCallErrorNumber=kill\n' >/etc/systemd/system/ember@.service.d/test.conf
END
}

add_machine() { # number
    add_host "machine-$1" "10.0.0.$1"
    overlay "machine-$1" "$folder/disk"
    echo "machine-$1" >"$folder/machine-$1/etc/hostname"
    boot "$1"
}

boot() { # number
    local name=machine-$1
    ip -n switch link set "$name" up
    [[ ! -d $cgroup/$name ]] || find "$cgroup/$name" -depth -type d -delete
    mkdir "$cgroup/$name"
    (
        echo "$BASHPID" >"$cgroup/$name/cgroup.procs"
        # shellcheck disable=SC2016 # The inner shell expands it.
        exec unshare --cgroup --pid --fork --mount-proc bash -ec '
            mount -t tmpfs run /run/systemd
            mount -t cgroup2 cgroup2 /sys/fs/cgroup
            exec systemd-nspawn --boot --register=no --keep-unit --link-journal=no "$@"' nspawn \
            --console=passive --directory="$folder/$name" \
            --network-namespace-path="/run/netns/$name"
    ) >>"$folder/$name.log" 2>&1 &
    await "$name has booted" on "$1" systemctl is-active multi-user.target
}

on() { # number command…
    local init
    init=$(head -n 1 "$cgroup/machine-$1/payload/init.scope/cgroup.procs")
    nsenter --target "$init" --all --wdns=/root \
        env -i HOME=/root PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive "${@:2}"
}

# Runs the commands under a heading of the manual on each of the machines. As in one terminal,
# exported variables stay, and the manual's function for curl is defined.
follow() { # page heading number…
    local commands number
    commands=$(blocks deploy/docs/README.md 'Calling the API with curl' && blocks "$1" "$2")
    commands=$(printf '%s\n' 'touch ~/.exports; . ~/.exports' "$commands" 'export -p >~/.exports')
    for number in "${@:3}"; do
        check "machine-$number: $2" on "$number" timeout 300 bash -euo pipefail -c "$commands"
        { echo "## machine-$number: $2" && cat "$folder/attempt"; } >>"$folder/transcript"
    done
}

property() { on "$1" systemctl show --value --property "$3" "ember@$2"; }
has_property() { [[ $(property "$1" "$2" "$3") == "$4"* ]]; }
has_logged() { [[ $(on "$1" journalctl --unit "ember@$2") == *"$3"* ]]; }

# Runs in the guest before each function of the other scripts. Any command that fails ends the part.
set -Eeuo pipefail
trap 'if ((BASH_SUBSHELL == 0)); then fail "${BASH_SOURCE[0]:-}:$LINENO: $BASH_COMMAND"; fi' ERR

fail() { # fail <reason>
    journalctl -b -n 40 -o cat
    echo "failed: $1"
    exit 1
}

expect() { # expect <pattern> <command>: its output must match, whatever its exit code is
    local output
    output=$("${@:2}" 2>&1) || true
    [[ $output == $1 ]] || fail "'${*:2}' printed '$output', and not '$1'"
}

eventually() { # eventually <command>: polls until it succeeds
    local end=$((SECONDS + 90))
    until "$@" >/run/polled 2>&1; do
        ((SECONDS < end)) || fail "'$*' still fails: $(</run/polled)"
        sleep 1
    done
}

property() { systemctl show --value -p "$2" "$1"; } # property <unit> <name>

edit_unit() { # edit_unit <service> <line>...: as "systemctl edit" does; systemd needs a reload afterwards
    mkdir -p "/etc/systemd/system/$1.service.d"
    printf '%s\n' '[Service]' "${@:2}" >"/etc/systemd/system/$1.service.d/override.conf"
}

copy_unit() { # copy_unit <name> <command> [line]...: the package's unit, with its data in /var/lib/<name>
    cp /usr/lib/systemd/system/gache.service "/etc/systemd/system/$1.service"
    edit_unit "$1" ExecStart= "ExecStart=$2" StateDirectory= "StateDirectory=$1" "WorkingDirectory=/var/lib/$1" "${@:3}"
}

install_package() { dpkg -i /in/gache.deb >/dev/null; }

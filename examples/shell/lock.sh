#!/usr/bin/env bash
# A lock with a queue, a lease and a fencing token.
#
#   lock.sh NAME COMMAND [ARGUMENTS]
#
# Waits for the lock for up to a minute, runs the command while it renews the lock, and ends the command when the lock is lost. It holds the lock
# until the command and its background processes have ended. The command finds its token in GACHE_FENCING_TOKEN. A process that was paused may still
# write after another one has got the lock. So the system that it writes to must refuse a token below the highest one that it has seen.
# (If the command needs the terminal, like sudo, use `./gache lock`. It does the same, and shares its terminal with the command.)
#
# Exit code: the command's; 75 if the lock was not free in time, 77 if the login was refused, 79 if the lock was lost.
[ -n "${BASH_VERSION:-}" ] || exec bash "$0" "$@" # as in "sh lock.sh"
set -euo pipefail
if (($# < 2)); then
    echo 'usage: lock.sh NAME COMMAND [ARGUMENTS]' >&2
    exit 64
fi
cd_to=$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")
# shellcheck source=gache.sh
source "$cd_to/gache.sh"

name=$1
shift
ttl=${TTL:-10}

# Waits in order of arrival if the lock is not free. The revision in the answer rises from holder to holder, so it is the fencing token.
asked=$(seconds)
MAX_TIME=75 gache PUT "$name" "ttl=${ttl}s&wait=1m" -H 'If-None-Match: *' --data-raw "$HOSTNAME:$$"
if [[ $STATUS != 201 ]]; then
    echo "lock.sh: not to be had ($STATUS)" >&2
    exit 75
fi
token=$REVISION

give_back() { PATIENCE=3 gache DELETE "$name" '' -H "If-Match: $token"; } # only if we still have it
trap give_back EXIT

# The time to live began at an unknown moment during the wait. A renewal starts it again at a known one, before the command runs.
renew() { # the lease is valid for TTL seconds after an acknowledged renewal was sent
    local sent=$(seconds)
    PATIENCE=0 MAX_TIME=1 gache POST "$name" "touch=${ttl}s" -H "If-Match: $token" --data-raw ''
    if [[ $STATUS == 200 ]]; then renewed=$sent; fi
    [[ $STATUS != 404 && $STATUS != 412 ]]
}
renewed=$asked
until renew && ((renewed > asked || $(seconds) - renewed <= ttl / 3)); do
    if [[ $STATUS == 404 || $STATUS == 412 ]] || (($(seconds) - asked > 90)); then exit 75; fi
    sleep 0.3
done

# With -m the command gets its own process group, so that a signal reaches all its processes. A read from the terminal would stop that group.
if [[ -t 0 ]]; then exec </dev/null; fi
set -m
GACHE_FENCING_TOKEN=$token "$@" <&0 &
command=$!
set +m
give_up() { :; } # the command must not outlive the lock: without renewals the lease runs out, and the loop below ends the command
end() { kill -"$1" -- "-$command" 2>/dev/null || true; }
how=TERM
trap 'end "$how"; how=KILL' TERM INT # the second signal kills the command
while kill -0 -- "-$command" 2>/dev/null; do
    # Only whole seconds are counted, so end the lease a second early and not late.
    if (($(seconds) - renewed >= ttl - 2)) || { (($(seconds) - renewed >= ttl / 3)) && ! renew; }; then
        echo 'lock.sh: the lock is lost, so the command is ended' >&2
        end TERM
        sleep 1
        end KILL
        exit 79
    fi
    sleep 0.2
done
code=0
wait "$command" || code=$?
exit "$code"

#!/usr/bin/env bash
# Elects one leader among many processes. The process that creates the key leads as long as it renews the key. The others wait in a queue.
#
#   leader-election.sh NAME MYSELF
#
# Prints "leads TERM" when this process becomes leader, and "follows" when it is no longer leader. On SIGTERM or Ctrl-C it resigns, so that the next
# process leads at once. TERM rises from leader to leader: send it with everything that the leader writes to other systems, so that these can refuse
# an old leader.
[ -n "${BASH_VERSION:-}" ] || exec bash "$0" "$@" # as in "sh leader-election.sh"
set -euo pipefail
if (($# < 2)); then
    echo 'usage: leader-election.sh NAME MYSELF' >&2
    exit 64
fi
cd_to=$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")
# shellcheck source=gache.sh
source "$cd_to/gache.sh"

name=$1 myself=$2
ttl=${TTL:-6}
term=
leads=

resign() {
    hang_up
    if [[ -n $term ]]; then PATIENCE=3 gache DELETE "$name" '' -H "If-Match: $term"; fi
    exit 0
}
trap resign TERM INT

give_up() {
    if [[ -n $leads ]]; then echo follows; fi
    exit 77
}

while :; do
    asked=$(seconds)
    MAX_TIME=75 gache PUT "$name" "ttl=${ttl}s&wait=1m" -H 'If-None-Match: *' --data-raw "$myself"
    term=$REVISION
    if [[ $STATUS != 201 ]]; then
        term=
        continue
    fi

    # Only an acknowledged renewal shows how long this process may lead.
    renewed=$(($(seconds) - asked > ttl / 3 ? $(seconds) - ttl : asked)) leads=
    while :; do
        if [[ -z $leads ]] || (($(seconds) - renewed >= ttl / 3)); then
            sent=$(seconds)
            PATIENCE=0 MAX_TIME=1 gache POST "$name" "touch=${ttl}s" -H "If-Match: $term" --data-raw ''
            case $STATUS in
                200)
                    renewed=$sent
                    if [[ -z $leads ]]; then echo "leads $term"; fi
                    leads=yes
                    ;;
                404 | 412) break ;; # another process leads, or none
            esac
        fi
        if (($(seconds) - renewed >= ttl - 2)); then break; fi # another process may lead soon
        sleep 0.2
    done
    if [[ -n $leads ]]; then echo follows; fi
    term= leads=
done

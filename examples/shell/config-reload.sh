#!/usr/bin/env bash
# Follows a configuration: prints "REVISION VALUE" for the present one, and again as soon as it changes.
#
#   config-reload.sh KEY
#
# One watch stays open. It begins with the key's current revision, so the script misses nothing when it continues at the next node.
# The script reads the value with a request of its own, because a shell cannot decode JSON. So it may skip versions that follow each
# other quickly, but never the latest one. It prints "gone" when the key is removed.
[ -n "${BASH_VERSION:-}" ] || exec bash "$0" "$@" # as in "sh config-reload.sh"
set -euo pipefail
if (($# < 1)); then
    echo 'usage: config-reload.sh KEY' >&2
    exit 64
fi
cd_to=$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")
# shellcheck source=gache.sh
source "$cd_to/gache.sh"

key=$1
known=0 # all changes up to this revision are known
shown=  # the line that was printed last
stream=
trap 'if [[ -n $stream ]]; then kill "$stream" 2>/dev/null || true; fi' EXIT

gone() {
    if [[ $shown != gone ]]; then echo gone; fi
    shown=gone
}

# Reads the key, and prints what is new.
show() {
    gache GET "$key" ''
    case $STATUS in
        200)
            if [[ $shown != "$REVISION $BODY" ]]; then echo "$REVISION $BODY"; fi
            shown="$REVISION $BODY" known=$REVISION
            ;;
        404) gone ;;
        *) return 1 ;; # no node answers: keep the present value
    esac
}

# Follows one stream, at one node, until it ends.
follow() {
    local event='' problem='' line revision=0 exists=''
    exec {events}< <(curl_at "$1" "/watch?key=$(encoded "$key")&initial=true&values=false" -N -w '\nstatus: %{http_code}\n' 2>/dev/null)
    stream=$!
    while IFS= read -r -t 25 -u "$events" line; do # an event comes at least every ten seconds
        if [[ $line != 'status: 000' && -n $line ]]; then heard=yes SAID=; fi
        case $line in
            'event: '*) event=${line#event: } ;;
            '{'*) problem=$line ;;
            'status: 40'[13]) refused "${line#status: }" "$problem" ;;
            'status: 400') echo "${0##*/}: $problem" >&2 ;;
            'data: '*'}')
                case $event in
                    reset) known=-1 ;; # a new cluster has other revisions
                    put) exists=yes ;;
                    delete | expire) exists= ;;
                esac
                if [[ $line =~ \"revision\":([0-9]+) ]]; then revision=${BASH_REMATCH[1]}; fi
                if [[ $line == *'"more":true'* ]] || ((revision <= known)); then continue; fi
                known=$revision
                if [[ -z $exists ]]; then gone; elif ! show; then break; fi
                ;;
        esac
    done
    exec {events}<&-
    kill "$stream" 2>/dev/null || true
    stream=
}

while :; do
    heard=
    for server in ${GACHE//,/ }; do
        follow "$server"
        sleep 0.3
    done
    if [[ -z $heard ]]; then nobody_answers; fi
done

#!/usr/bin/env bash
# Follows a configuration: prints "REVISION VALUE" for the present one, and again as soon as it changes.
#
#   config-reload.sh KEY
#
# One watch stays open. After each change that it reports, the script reads the key. When the stream ends, the script continues at the next node after
# the last event, so it misses nothing. If no history reaches back that far (410), or the id belongs to another cluster (400), it starts again. It may
# skip versions that follow each other quickly, but never the latest one. It prints "gone" when the key is removed.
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
id=     # the id of the last event
known=0 # all changes up to this revision are known
shown=  # the revision that was printed last, or gone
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
            if [[ $shown != "$REVISION" ]]; then echo "$REVISION $BODY"; fi
            shown=$REVISION known=$REVISION
            ;;
        404) gone ;;
        *) return 1 ;; # no node answers: keep the present value
    esac
}

# Follows one stream, at one node, until it ends.
follow() {
    local told='' event='' problem='' line revision after=()
    if [[ -n $id ]]; then after=(-H "Last-Event-ID: $id"); fi
    exec {events}< <(curl_at "$1" "/watch?key=$(encoded "$key")" -N -w '\nstatus: %{http_code}\n' "${after[@]}" 2>/dev/null)
    stream=$!
    while IFS= read -r -t 25 -u "$events" line; do # an event comes at least every ten seconds
        if [[ $line != 'status: 000' && -n $line ]]; then heard=yes SAID=; fi
        case $line in
            'id: '*) told=${line#id: } ;;
            'event: '*) event=${line#event: } ;;
            '{'*) problem=$line ;;
            'status: 40'[13]) refused "${line#status: }" "$problem" ;;
            'status: 429') ;; # temporary
            'status: 4'*)
                id=
                if [[ $line == 'status: 400' ]]; then known=0 shown=; fi # the id belongs to another cluster, with other revisions
                ;;
            'data: '*)
                revision=$(sed -n 's/.*"revision":\([0-9]*\),"slot":[0-9]*}$/\1/p' <<<"$line")
                if [[ $event == close && $line == *'"watch-compacted"'* ]]; then
                    id=
                    break
                elif [[ ($event == ready && -z $id) || ($event == put && $revision -gt $known) ]]; then
                    # This read has all changes before the watch, and the watch has all later ones.
                    if ! show; then
                        id=
                        break
                    fi
                elif [[ ($event == delete || $event == expire) && $revision -gt $known ]]; then
                    known=$revision
                    gone
                fi
                id=$told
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

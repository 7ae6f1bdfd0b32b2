# shellcheck shell=bash
# For the other scripts in this folder: sends requests to gache, and repeats each one unchanged until its answer is known.
#
#   gache METHOD KEY QUERY [ARGUMENTS OF CURL]     KEY unescaped, with any characters; QUERY as in ttl=5s&wait=1m, or empty
#
# Send a value with --data-raw. With -d, curl would read a file if the value begins with @.
#
# The answer is in STATUS, REVISION (of the key, without quotes) and BODY. A write has one Idempotency-Key for all its repeats, so it takes effect
# once, and a repeat gets the first answer. After 503 and 429 nothing has happened, so a repeat is safe. After 504 and lost connections the outcome is
# unknown, and the repeat finds it out. The function gives up after PATIENCE seconds (30). STATUS is 000 if there was no answer at all; then one line
# on standard error says so.
#
# The login comes from GACHE_PASSWORD and GACHE_USER, or from the file for curl that GACHE_LOGIN names. Such a file means TLS, unless the
# addresses begin with http://. A refused login or permission (401, 403) ends the script with 77, because a repeat would not help.

# Prints whole seconds of a clock that nobody can set, unlike bash's own SECONDS.
seconds() {
    local since
    read -r since _ </proc/uptime
    echo "${since%%.*}"
}

# Percent-encodes a text for a URL, byte by byte.
encoded() {
    local LC_ALL=C text=$1 out='' one code n
    for ((n = 0; n < ${#text}; n++)); do
        one=${text:n:1}
        if [[ $one != [a-zA-Z0-9._~-] ]]; then
            printf -v code %d "'$one"
            printf -v one %%%02X $((code & 255))
        fi
        out+=$one
    done
    printf %s "$out"
}

# Runs curl with the login, in place of the calling subshell: curl_at SERVER PATH [ARGUMENTS OF CURL]
curl_at() {
    local server=$1 path=$2 scheme=http login=() line='' folder
    shift 2
    if [[ -n ${GACHE_LOGIN:-} ]]; then
        scheme=https login=(-K "$GACHE_LOGIN")
        folder=$(dirname -- "$(readlink -f -- "$GACHE_LOGIN")")
        line=$(sed -n 's/^cacert *= *"\([^/"][^"]*\)".*/\1/p' "$GACHE_LOGIN" | tail -n 1)
        if [[ -f $folder/$line ]]; then login+=(--cacert "$folder/$line"); fi # curl would look for it in the working directory
        line=
    fi
    if [[ -n ${GACHE_PASSWORD:-} ]]; then # through a pipe, because everybody can see the arguments of a process
        line="${GACHE_USER:-default}:$GACHE_PASSWORD"
        line=${line//\\/\\\\}
        line="user = \"${line//\"/\\\"}\""
    fi
    if [[ $server != *://* ]]; then server=$scheme://$server; fi
    exec curl -sS --location-trusted --globoff --path-as-is --connect-timeout 2 -K <(printf '%s\n' "$line") \
        "${login[@]}" "$@" "$server$path"
}

# Says that a login or a permission was refused, and calls give_up: refused STATUS [BODY]
refused() {
    local detail
    detail=$(sed -n 's/.*"detail":"\([^"]*\)".*/: \1/p' <<<"${2:-}")
    echo "${0##*/}: refused with $1$detail. Check GACHE_USER and GACHE_PASSWORD, or GACHE_LOGIN" >&2
    give_up
}

give_up() { exit 77; } # a script replaces this if it must do something first

gache() {
    local method=$1 target id server folder until heard
    target=$(encoded "$2")${3:+?$3}
    until=$(($(seconds) + ${PATIENCE:-30}))
    shift 3
    id=$(cat /proc/sys/kernel/random/uuid)
    folder=$(mktemp -d)
    while :; do
        heard=
        for server in ${GACHE//,/ }; do
            # In the background, so that a signal takes effect at once and also ends a request that waits at the server.
            curl_at "$server" "/key/$target" --max-time "${MAX_TIME:-15}" -X "$method" -H "Idempotency-Key: $id" \
                -o "$folder/body" -D "$folder/head" -w '%{http_code}' "$@" >"$folder/status" 2>"$folder/errors" &
            ASKING=$!
            STATUS=000
            if wait "$ASKING"; then STATUS=$(<"$folder/status"); fi
            ASKING=
            if [[ $STATUS != 000 ]]; then heard=yes SAID=; elif [[ $GACHE == "$server",* ]]; then GACHE=${GACHE#*,},$server; fi # ask it last from now on
            case $STATUS in
                000 | 429 | 5??) ;;
                *) break 2 ;;
            esac
            if [[ ${PATIENCE:-30} == 0 ]] && (($(seconds) > until)); then break 2; fi
        done
        if (($(seconds) >= until)); then break; fi
        if [[ -z $heard ]]; then nobody_answers "$(tail -n 1 "$folder/errors")"; fi
        sleep 0.3
    done
    # curl also writes the headers of redirects, so use the last ones.
    REVISION=$(sed -n 's/^gache-revision: *\([0-9]*\).*/\1/Ip' "$folder/head" 2>/dev/null | tail -n 1)
    BODY=
    if [[ -f $folder/body ]]; then
        BODY=$(cat "$folder/body" && echo .) # the shell removes line ends at the end; the dot protects those of the value
        BODY=${BODY%.}
    fi
    rm -rf "$folder"
    if [[ $STATUS == 40[13] ]]; then refused "$STATUS" "$BODY"; fi
}

nobody_answers() {
    if [[ -z $SAID ]]; then echo "${0##*/}: nobody answers at $GACHE${1:+ ($1)}; still trying" >&2; fi
    SAID=yes
}

# Ends the present request. The server then removes this client from its queue.
hang_up() {
    if [[ -n $ASKING ]]; then kill "$ASKING" 2>/dev/null || true; fi
    ASKING=
}

: "${GACHE:=localhost:8000}" "${REVISION:=}" "${BODY:=}" "${ASKING:=}" "${SAID:=}"
trap 'hang_up; exit 130' INT
trap 'hang_up; exit 143' TERM

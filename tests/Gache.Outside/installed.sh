#!/bin/sh
# Uses an installed gache for the first time, in an empty folder: installed.sh GACHE PORT
set -eu
gache=$1 port=$2
cd "$(mktemp -d)"

tries=600
ready() {
    until curl -sf "127.0.0.1:$port/readyz" >/dev/null; do
        tries=$((tries - 1))
        if [ $tries = 0 ] || ! kill -0 $node; then echo 'it does not serve' && cat ./*.log && exit 1; fi
        sleep 0.1
    done
}

"$gache" -p "$port" 2>first.log &
node=$!
ready
curl -sf -d value "127.0.0.1:$port/key/a"
kill -9 $node
wait $node || true

"$gache" -p "$port" 2>second.log &
node=$!
ready
test "$(curl -sf "127.0.0.1:$port/key/a")" = value
"$gache" cluster show --at "127.0.0.1:$port"
test "$("$gache" lock nightly --server "127.0.0.1:$port" -- sh -c 'echo "$GACHE_FENCING_TOKEN"')" -gt 0
"$gache" bench "127.0.0.1:$port" --only Set --seconds 1 --warm-up 0 --plot plots
test -s plots/latency.svg && test -s plots/latency.png
"$gache" cluster recover --help
"$gache" help --man | grep '^.TH GACHE'
"$gache" completion zsh | grep '^#compdef gache'
"$gache" version --json | grep '"version"'

export GACHE_AT="127.0.0.1:$port"
"$gache" watch app/ --count 1 --json >watched &
watch=$!
until grep -q ready watched; do
    kill -0 $watch
    sleep 0.1
done
"$gache" set app/color blue --ttl 1h
wait $watch
grep '"value":"blue"' watched
test "$("$gache" ls app/)" = app/color
"$gache" export --prefix app/ >app.jsonl
"$gache" del app/color
test -z "$("$gache" ls app/)"
gzip <app.jsonl | head -c -4 | "$gache" import - --dry-run 2>&1 | grep 'truncated'
gzip <app.jsonl | "$gache" import -
"$gache" import app.jsonl --verify
test "$("$gache" get app/color)" = blue
test "$("$gache" get a)" = value
"$gache" cluster retire "$GACHE_AT" --dry-run 2>&1 | grep -i shard
kill $node
wait $node

mkfifo typed
"$gache" playground --shards 1 <typed >playground.log &
playground=$!
exec 3>typed
until grep -q 'all slots are served' playground.log; do
    if ! kill -0 $playground; then cat playground.log && exit 1; fi
    sleep 0.1
done
echo q >&3
wait $playground

rm -r "$PWD"
echo 'all of it works'

#!/bin/sh
# Uses every tool where only one follower can be reached, through a tunnel. It runs in new namespaces for network and processes.
# Arguments: the server, the tool, the benchmark, the number of shards (1 or 2), and "key" or "clear".
set -eux
server=$1 tool=$2 bench=$3 shards=$4 key='' as='' at=127.0.0.9:18000
ip link set lo up
if [ "$5" = key ]; then
    "$tool" key new cluster.key
    key='--cluster-key cluster.key' as='--as cluster.key'
fi

eventually() { until "$@"; do sleep 0.2; done; }
ready() { eventually curl -sf --noproxy '*' "127.0.0.1:800$1/readyz${2:-}"; }
node() {
    n=$1 cluster=''
    shift
    if [ "$shards" = 2 ]; then cluster="--cluster-port 900$n $*"; fi
    case $n in 1 | 4) join='' ;; *) join='--raft-join 127.0.0.1:8001' ;; esac
    "$server" -p "800$n" --raft-addr "127.0.0.1:700$n" --raft-dir "node$n" --routing redirect $join $cluster $key 2>"log$n" &
}

node 1 --cluster-slot 0-8191
ready 1
node 2 --cluster-members 127.0.0.1:9001
node 3 --cluster-members 127.0.0.1:9001
if [ "$shards" = 2 ]; then node 4 --cluster-slot 8192-16383 --cluster-members 127.0.0.1:9001; fi
ready 3
ready 2 '?scope=cluster'
nodes=$((2 + shards))

socat UNIX-LISTEN:tunnel,fork TCP:127.0.0.1:8002 &
unshare --net sh -c 'ip link set lo up && exec socat TCP-LISTEN:18000,fork UNIX-CONNECT:tunnel' &
outside=$!
far() { nsenter --target "$outside" --net "$@"; }
cluster() { far "$tool" cluster "$@" --at $at $as; }
eventually far curl -sf --noproxy '*' $at/livez

# Only a node itself knows its limit of memory. On a busy machine, a request may meet an election.
shows_all() { [ "$(cluster show | grep -c '% of ')" = "$nodes" ]; }
eventually shows_all
eventually cluster transfer 127.0.0.1:8001 --to 127.0.0.1:8003 --yes
for name in a b; do far "$tool" lock $name --server $at $as -- true; done
far "$bench" bench $at $as --only PGet --keys 50 -c 2 --seconds 1 --warm-up 0 --json /dev/stdout >figures
grep '"redirected": 0' figures
far "$server" backup /dev/stdout --at $at $as | "$server" backup --verify /dev/stdin 2>&1 | grep 'is intact'
eventually cluster upgrade --yes
if [ "$shards" = 2 ]; then cluster move 0-1 --to 127.0.0.1:8004 --yes; fi

if [ -n "$key" ]; then
    far "$tool" access add ann --admin --at $at $as >ann.curl
    in_force() { far "$tool" access add ann --admin --at $at --as ann.curl 2>&1 | grep "in effect at $nodes of $nodes"; }
    eventually in_force
    eventually far "$server" backup whole --at $at --as ann.curl
    "$tool" key new other.key
    sed s/cluster.ca/other.ca/ ann.curl >wrong.curl
    refuses() { far "$@" 2>&1 | tee said | grep 'certificate was refused' || ! cat said; } # a handshake may time out first
    for login in wrong.curl other.key; do
        eventually refuses "$tool" cluster show --at $at --as $login
        eventually refuses "$tool" lock a --wait 0 --server $at --as $login -- true
        eventually refuses "$server" backup none --at $at --as $login
        eventually refuses "$bench" bench $at --as $login
    done
    "$tool" key rotate cluster.key
    eventually far "$tool" key show cluster.key --at $at
fi

cluster remove 127.0.0.1:8003 --yes

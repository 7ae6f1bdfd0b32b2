#!/usr/bin/env python3
"""Service discovery with a TTL and a watch. It needs only Python's standard library.

    discovery.py register SERVICE ADDRESS    keeps ADDRESS registered until this process ends
    discovery.py follow SERVICE              prints the addresses as a JSON list, and again at each change

Each instance is a key, services/SERVICE/ADDRESS. It expires TTL seconds (10) after its process dies.
GACHE names the nodes. GACHE_USER and GACHE_PASSWORD are the login. For TLS, write https:// and name the CA in SSL_CERT_FILE.
"""
import base64
import http.client
import json
import os
import signal
import sys
import time
from urllib.parse import quote, urljoin, urlsplit

NODES = [node if "://" in node else f"http://{node}" for node in os.environ.get("GACHE", "localhost:8000").replace(",", " ").split()]
TTL = int(os.environ.get("TTL", "10"))
FAILURES = (OSError, http.client.HTTPException)


def request(method, target, timeout):
    """Asks the first node, and follows its redirects. Raises one of FAILURES if a retry may help."""
    headers = {"Connection": "close"}
    if password := os.environ.get("GACHE_PASSWORD"):
        login = f"{os.environ.get('GACHE_USER') or 'default'}:{password}"
        headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
    url = NODES[0] + target
    for _ in range(5):
        node = urlsplit(url)
        connection = (http.client.HTTPSConnection if node.scheme == "https" else http.client.HTTPConnection)(node.netloc, timeout=timeout)
        connection.request(method, f"{node.path}?{node.query}", headers=headers)
        response = connection.getresponse()
        if response.status < 300:
            return response
        with response:
            body = response.read().decode()
        if response.status == 307:
            url = urljoin(url, response.headers["Location"])
        elif response.status == 429 or response.status >= 500:
            raise ConnectionError(f"{response.status} {body.strip()}")
        else:
            print(f"discovery.py: refused with {response.status}: {body.strip()}", file=sys.stderr)
            sys.exit(77 if response.status in (401, 403) else 1)
    raise ConnectionError("too many redirects")


def try_next_node(failure):
    print(f"discovery.py: {NODES[0]}: {failure}; still trying", file=sys.stderr)
    NODES.append(NODES.pop(0))
    time.sleep(0.5)


def register(prefix, address):
    """Sets the key again and again. That also brings it back after an outage that was longer than the TTL."""
    target = "/key/" + quote(prefix + address, safe="")
    try:
        while True:
            try:
                request("PUT", f"{target}?ttl={TTL}s", timeout=TTL / 3).close()
                time.sleep(TTL / 3)
            except FAILURES as failure:
                try_next_node(failure)
    except KeyboardInterrupt:
        try:
            request("DELETE", target, timeout=2).close()  # followers need not wait for the TTL
        except FAILURES:
            pass


def read_events(response):
    """Yields the name and the data of each Server-Sent Event."""
    name = None
    for line in response:
        field, _, value = line.decode().partition(": ")
        if field == "event":
            name = value.strip()
        elif field == "data" and value.endswith("\n"):  # a lost connection may cut the last line
            yield name, json.loads(value)


def follow(prefix):
    """Each watch begins with the current keys, and misses no later change. While no node answers, the last list stays."""
    query, keys, shown = "prefix=" + quote(prefix, safe=""), set(), None
    while True:
        try:
            with request("GET", f"/watch?{query}&initial=true&values=false", timeout=25) as response:  # events are 10 s apart at most
                for name, event in read_events(response):
                    if name == "reset":
                        keys = set()
                    elif name == "put":
                        keys.add(event["key"])
                    elif name in ("delete", "expire"):
                        keys.discard(event["key"])
                    if event.get("more"):  # the list or a transaction is not complete yet
                        continue
                    addresses = sorted(key[len(prefix):] for key in keys)
                    if addresses != shown:
                        print(json.dumps(shown := addresses), flush=True)
            try_next_node("the watch has ended")
        except FAILURES as failure:
            try_next_node(failure)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        match sys.argv[1:]:
            case ["register", service, address]:
                register(f"services/{service}/", address)
            case ["follow", service]:
                follow(f"services/{service}/")
            case _:
                print("usage: discovery.py register SERVICE ADDRESS | follow SERVICE", file=sys.stderr)
                sys.exit(64)
    except KeyboardInterrupt:
        pass

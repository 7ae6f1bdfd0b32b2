"""python3 live-copy.py PREFIX: prints a live copy of the keys after each whole transaction. GACHE names the nodes."""
import http.client, itertools, json, os, sys, time, urllib.parse, urllib.request
for node in itertools.cycle(os.environ.get("GACHE", "localhost:8000").split(",")):
    try:
        for line in urllib.request.urlopen(f"http://{node}/watch?initial=true&format=json&prefix={urllib.parse.quote(sys.argv[1])}", timeout=25):
            if line.startswith(b"event: "): kind = line[7:].strip().decode()
            if not line.startswith(b"data: ") or kind in ("progress", "close"): continue
            event = json.loads(line[6:])
            if kind == "reset": copy = {}
            elif kind == "put": copy[str(event["key"])] = event.get("items", event.get("value"))  # a hash or a list has items
            elif kind in ("delete", "expire"): copy.pop(str(event["key"]), None)
            if not event.get("more"): print(json.dumps(copy), flush=True)  # the copy is consistent: use it here
    except BrokenPipeError: break  # nobody reads the output
    except (OSError, ValueError, http.client.HTTPException) as failure: print(f"{node}: {failure}", file=sys.stderr)
    time.sleep(0.2)

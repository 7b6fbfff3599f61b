#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Serves the method `upper` beside the node whose API is at URL: serve.py URL"""

import json
import sys
import time
from http.client import HTTPException
from urllib.request import urlopen

url = sys.argv[1] if len(sys.argv) == 2 else sys.exit(__doc__)
while True:
    try:
        with urlopen(f"{url}/rpc/next?methods=upper&wait=30s", timeout=60) as answer:
            call = json.load(answer) if answer.status == 200 else None
        if call:
            urlopen(f"{url}/rpc/{call['id']}/reply", call.get("text", "").upper().encode()).close()
            print(f"{call['from']} called {call['method']}", flush=True)
    except (OSError, HTTPException) as error:  # The node restarts, or the caller has given up.
        print(f"serve.py: {url}: {error}", file=sys.stderr)
        time.sleep(1)

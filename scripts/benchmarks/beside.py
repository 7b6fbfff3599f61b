# SPDX-License-Identifier: Apache-2.0
"""Times small requests on a connection of HTTP/2 whose client also downloads at about 20 MB/s.

    beside.py PORT

http2.bash runs this file, with the client of Tests/Campaigns/proxies.
"""

import socket
import statistics
import sys
import time

from proxies.visitors import Http2Client

client = Http2Client(int(sys.argv[1]) - 1)
# Otherwise the client's own buffer would hold seconds of the download.
client.peer.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
large = client.begin("/large", host="site.test")
client.h2.increment_flow_control_window(1 << 30, large)
client.stalled.add(large)
times = []
for _ in range(40):
    start, small = time.monotonic(), client.streams[client.begin("/small", host="site.test")]
    while not small.is_over:
        client.read()
        time.sleep(len(client.streams[large].body) / 20e6)
        client.streams[large].body.clear()
    if small.status != 200 or client.streams[large].is_over:
        sys.exit("bench: a request beside the download has failed")
    times.append(time.monotonic() - start)
print(f"beside {statistics.median(times) * 1_000:.2f}")

// SPDX-License-Identifier: Apache-2.0

// Apart from CLinux.c, because only the kernel's header has these fields, and it conflicts with
// netinet/tcp.h.
#include "CLinux.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

int clinux_tcp_quality(int socket, uint32_t *retransmitted, uint32_t *round_trip) {
    // An older kernel leaves the fields that it lacks as they are.
    struct tcp_info info = {.tcpi_min_rtt = UINT32_MAX};
    socklen_t size = sizeof info;
    if (getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return -1;
    uint32_t all = info.tcpi_total_retrans, needless = info.tcpi_dsack_dups;
    *retransmitted = all > needless ? all - needless : 0;
    *round_trip = info.tcpi_min_rtt;
    return 0;
}

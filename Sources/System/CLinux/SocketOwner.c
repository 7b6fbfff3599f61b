// SPDX-License-Identifier: Apache-2.0

#define _GNU_SOURCE
#include "CLinux.h"

#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <string.h>

int clinux_diag_socket(void) {
    return socket(AF_NETLINK, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
}

static void read_end(const struct sockaddr_storage *end, __be16 *port, __be32 *address) {
    if (end->ss_family == AF_INET) {
        const struct sockaddr_in *four = (const struct sockaddr_in *)end;
        *port = four->sin_port;
        address[0] = four->sin_addr.s_addr;
    } else {
        const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)end;
        *port = six->sin6_port;
        memcpy(address, &six->sin6_addr, sizeof six->sin6_addr);
    }
}

static int read_owner(struct nlmsghdr *reply, uid_t *user, int *traffic_class) {
    struct inet_diag_msg *found = NLMSG_DATA(reply);
    if (reply->nlmsg_type != SOCK_DIAG_BY_FAMILY) return -1;
    if (reply->nlmsg_len < NLMSG_LENGTH(sizeof *found)) return -1;
    // A closed socket has no inode, and the kernel then reports root as its owner. Without a
    // connection, the kernel reports the listener on that port.
    if (found->idiag_inode == 0 || found->idiag_state == TCP_LISTEN) return -1;
    *user = found->idiag_uid;
    *traffic_class = 0;
    int rest = (int)(reply->nlmsg_len - NLMSG_LENGTH(sizeof *found));
    for (struct rtattr *next = (void *)(found + 1); RTA_OK(next, rest); next = RTA_NEXT(next, rest)) {
        if (next->rta_type != INET_DIAG_TOS && next->rta_type != INET_DIAG_TCLASS) continue;
        *traffic_class |= *(uint8_t *)RTA_DATA(next);
    }
    return 0;
}

int clinux_tcp_peer(int diag, int connection, uid_t *user, int *traffic_class) {
    struct sockaddr_storage own, peer;
    socklen_t own_size = sizeof own, peer_size = sizeof peer;
    if (getsockname(connection, (struct sockaddr *)&own, &own_size) != 0) return -1;
    if (getpeername(connection, (struct sockaddr *)&peer, &peer_size) != 0) return -1;
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 wanted;
    } request = {
        {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
        {
            .sdiag_family = (uint8_t)own.ss_family,
            .sdiag_protocol = IPPROTO_TCP,
            .idiag_ext = 1 << (INET_DIAG_TOS - 1) | 1 << (INET_DIAG_TCLASS - 1),
            .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE},
        },
    };
    read_end(&peer, &request.wanted.id.idiag_sport, request.wanted.id.idiag_src);
    read_end(&own, &request.wanted.id.idiag_dport, request.wanted.id.idiag_dst);
    // The kernel queues its one reply before `send` returns.
    if (send(diag, &request, sizeof request, 0) != sizeof request) return -1;
    union {
        struct nlmsghdr head;
        char bytes[1024];
    } reply;
    ssize_t count = recv(diag, &reply, sizeof reply, 0);
    if (count <= 0 || !NLMSG_OK(&reply.head, count)) return -1;
    // After a reset, the same ports may belong to a new connection of another user.
    if (getpeername(connection, (struct sockaddr *)&peer, &peer_size) != 0) return -1;
    return read_owner(&reply.head, user, traffic_class);
}

int clinux_unix_peer(int connection, uid_t *user, pid_t *process) {
    struct ucred peer;
    socklen_t size = sizeof peer;
    if (getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return -1;
    *user = peer.uid;
    *process = peer.pid;
    return 0;
}

// SPDX-License-Identifier: Apache-2.0
#define _GNU_SOURCE
#include "CLinux.h"

#include <fcntl.h>
#include <linux/ethtool.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sched.h>
#include <stddef.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define CLINUX_BATCH 64

static int argument_count;
static char **arguments;

// glibc calls constructors with the arguments of main. Rust's std::env::args relies on that too.
__attribute__((constructor)) static void keep_arguments(int count, char **values) {
    argument_count = count;
    arguments = values;
}

char **clinux_arguments(int *count) {
    *count = argument_count;
    return arguments;
}

int clinux_adopts_orphans(void) {
    int is_subreaper = 0;
    if (getpid() == 1) return 1;
    return prctl(PR_GET_CHILD_SUBREAPER, &is_subreaper) == 0 && is_subreaper != 0;
}

int clinux_accept(int listener, struct sockaddr_storage *address, socklen_t *length) {
    *length = sizeof *address;
    return accept4(listener, (struct sockaddr *)address, length, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

static void describe(struct mmsghdr *headers, struct iovec *pieces,
                     struct clinux_datagram *datagrams, unsigned count) {
    memset(headers, 0, count * sizeof *headers);
    for (unsigned i = 0; i < count; i++) {
        pieces[i].iov_base = datagrams[i].bytes;
        pieces[i].iov_len = datagrams[i].length;
        headers[i].msg_hdr.msg_iov = &pieces[i];
        headers[i].msg_hdr.msg_iovlen = 1;
        headers[i].msg_hdr.msg_name = &datagrams[i].address;
        headers[i].msg_hdr.msg_namelen = datagrams[i].address_length;
    }
}

int clinux_receive(int socket, struct clinux_datagram *datagrams, unsigned count) {
    struct mmsghdr headers[CLINUX_BATCH];
    struct iovec pieces[CLINUX_BATCH];
    if (count > CLINUX_BATCH) count = CLINUX_BATCH;
    for (unsigned i = 0; i < count; i++)
        datagrams[i].address_length = sizeof datagrams[i].address;
    describe(headers, pieces, datagrams, count);
    int received = recvmmsg(socket, headers, count, MSG_DONTWAIT, NULL);
    for (int i = 0; i < received; i++) {
        datagrams[i].length = headers[i].msg_len;
        datagrams[i].address_length = headers[i].msg_hdr.msg_namelen;
        datagrams[i].truncated = (headers[i].msg_hdr.msg_flags & MSG_TRUNC) != 0;
    }
    return received;
}

int clinux_send(int socket, struct clinux_datagram *datagrams, unsigned count) {
    struct mmsghdr headers[CLINUX_BATCH];
    struct iovec pieces[CLINUX_BATCH];
    if (count > CLINUX_BATCH) count = CLINUX_BATCH;
    describe(headers, pieces, datagrams, count);
    return sendmmsg(socket, headers, count, MSG_DONTWAIT | MSG_NOSIGNAL);
}

long clinux_send_descriptor(int socket, const void *bytes, size_t count, int descriptor) {
    union {
        struct cmsghdr header;
        char room[CMSG_SPACE(sizeof descriptor)];
    } control = {0};
    struct iovec piece = {.iov_base = (void *)bytes, .iov_len = count};
    struct msghdr message = {.msg_iov = &piece, .msg_iovlen = 1};
    if (descriptor >= 0) {
        message.msg_control = &control;
        message.msg_controllen = sizeof control;
        control.header.cmsg_level = SOL_SOCKET;
        control.header.cmsg_type = SCM_RIGHTS;
        control.header.cmsg_len = CMSG_LEN(sizeof descriptor);
        memcpy(CMSG_DATA(&control.header), &descriptor, sizeof descriptor);
    }
    return sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
}

int clinux_socket(int family, int type) {
    return socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

int clinux_end_acknowledged(int socket) {
    struct tcp_info info;
    socklen_t length = sizeof info;
    if (getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &length) != 0) return -1;
    if (info.tcpi_state == TCP_CLOSE) return 2;
    return info.tcpi_state == TCP_FIN_WAIT2 || info.tcpi_state == TCP_TIME_WAIT;
}

int clinux_unacknowledged(int socket) {
    int bytes = 0;
    return ioctl(socket, SIOCOUTQ, &bytes) == 0 ? bytes : -1;
}

unsigned clinux_route(int family, const void *destination, void *source) {
    struct {
        struct nlmsghdr header;
        struct rtmsg route;
        struct rtattr attribute;
        uint8_t address[sizeof(struct in6_addr)];
    } question;
    union {
        struct nlmsghdr header;
        uint8_t bytes[4096];
    } answer;
    size_t size = family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr);
    memset(&question, 0, sizeof question);
    question.header.nlmsg_len = offsetof(__typeof__(question), address) + size;
    question.header.nlmsg_type = RTM_GETROUTE;
    question.header.nlmsg_flags = NLM_F_REQUEST;
    question.route.rtm_family = family;
    question.route.rtm_dst_len = size * 8;
    question.attribute.rta_type = RTA_DST;
    question.attribute.rta_len = RTA_LENGTH(size);
    memcpy(question.address, destination, size);

    int number = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (number < 0) return 0;
    // The kernel has answered when send returns.
    ssize_t length = send(number, &question, question.header.nlmsg_len, 0);
    if (length >= 0) length = recv(number, &answer, sizeof answer, MSG_DONTWAIT);
    close(number);
    if (length < 0 || !NLMSG_OK(&answer.header, (size_t)length)) return 0;
    if (answer.header.nlmsg_type != RTM_NEWROUTE) return 0;

    struct rtmsg *route = NLMSG_DATA(&answer.header);
    if (route->rtm_type != RTN_UNICAST) return 0;
    int left = RTM_PAYLOAD(&answer.header);
    unsigned interface = 0;
    for (struct rtattr *part = RTM_RTA(route); RTA_OK(part, left); part = RTA_NEXT(part, left)) {
        if (part->rta_type == RTA_OIF && RTA_PAYLOAD(part) == sizeof interface)
            memcpy(&interface, RTA_DATA(part), sizeof interface);
        if (part->rta_type == RTA_PREFSRC && RTA_PAYLOAD(part) == size)
            memcpy(source, RTA_DATA(part), size);
    }
    return interface;
}

int clinux_is_bridge(const char *interface) {
    struct ethtool_drvinfo driver;
    struct ifreq request;
    memset(&driver, 0, sizeof driver);
    memset(&request, 0, sizeof request);
    driver.cmd = ETHTOOL_GDRVINFO;
    request.ifr_data = (char *)&driver;
    strncpy(request.ifr_name, interface, IFNAMSIZ - 1);
    int number = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (number < 0) return 0;
    int status = ioctl(number, SIOCETHTOOL, &request);
    close(number);
    return status == 0 && strncmp(driver.driver, "bridge", sizeof driver.driver) == 0;
}

void clinux_name_thread(const char *name) { pthread_setname_np(pthread_self(), name); }

int64_t clinux_creation_nanoseconds(const char *path) {
    struct statx status;
    if (statx(AT_FDCWD, path, 0, STATX_BTIME, &status) != 0 || !(status.stx_mask & STATX_BTIME)) {
        return 0;
    }
    return (int64_t)((uint64_t)status.stx_btime.tv_sec * 1000000000 + status.stx_btime.tv_nsec);
}

int64_t clinux_clock_nanoseconds(int clock) {
    struct timespec time;
    if (clock_gettime(clock, &time) != 0) {
        return -1;
    }
    return (int64_t)time.tv_sec * 1000000000 + time.tv_nsec;
}

static _Thread_local void *thread_pointer;

void clinux_set_thread_pointer(void *pointer) { thread_pointer = pointer; }

void *clinux_thread_pointer(void) { return thread_pointer; }

int clinux_pipe(int ends[], int bytes) {
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) return -1;
    fcntl(ends[0], F_SETPIPE_SZ, bytes);
    return 0;
}

long clinux_splice(int from, int to, long count) {
    return splice(from, NULL, to, NULL, count, SPLICE_F_NONBLOCK);
}

int clinux_cores(void) {
    cpu_set_t cores;
    // The call fails only on a machine with more cores than the set can hold.
    return sched_getaffinity(0, sizeof cores, &cores) == 0 ? CPU_COUNT(&cores) : CPU_SETSIZE;
}

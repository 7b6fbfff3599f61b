// SPDX-License-Identifier: Apache-2.0
//
// Linux calls that Swift's Glibc module leaves out. What glibc hides behind
// _GNU_SOURCE is wrapped in CLinux.c: defining it here would clash with the Swift overlay.

#ifndef CLINUX_H
#define CLINUX_H

#include <malloc.h>
#include <netinet/in.h>
#include <stdint.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/xattr.h>

/// One datagram of a batch. `length` is the room in `bytes` before a receive, the datagram's size
/// after it, and the size to send for a send.
struct clinux_datagram {
    uint8_t *bytes;
    uint32_t length;
    struct sockaddr_storage address;
    socklen_t address_length;
    /// Set on receive when the datagram did not fit.
    int truncated;
};

/// accept4(2) with SOCK_NONBLOCK | SOCK_CLOEXEC.
int clinux_accept(int listener, struct sockaddr_storage *address, socklen_t *length);

/// recvmmsg(2) of at most 64 datagrams, without waiting. Returns how many, or -1.
int clinux_receive(int socket, struct clinux_datagram *datagrams, unsigned count);

/// sendmmsg(2) of at most 64 datagrams, without waiting. Returns how many went, or -1.
int clinux_send(int socket, struct clinux_datagram *datagrams, unsigned count);

/// Sends one message over a connected unix socket without waiting, with a copy of `descriptor`
/// unless that is -1 (SCM_RIGHTS). Returns the bytes sent, or -1.
long clinux_send_descriptor(int socket, const void *bytes, size_t count, int descriptor);

/// socket(2) with SOCK_NONBLOCK | SOCK_CLOEXEC; `type` is SOCK_STREAM or SOCK_DGRAM.
int clinux_socket(int family, int type);

/// Whether the peer's system has acknowledged every byte and the end of what we sent: 1 or 0; 2 when
/// the connection is closed, for which there may be a pending error; or -1. Only of use after
/// shutdown(SHUT_WR).
int clinux_end_acknowledged(int socket);

/// Bytes sent that the peer's system has not acknowledged (ioctl SIOCOUTQ), or -1.
int clinux_unacknowledged(int socket);

/// Reads from TCP_INFO how many segments were sent again, without those that the peer has reported
/// as duplicates, and the shortest round trip in microseconds (UINT32_MAX if there is no sample).
/// Returns 0, or -1 with errno.
int clinux_tcp_quality(int socket, uint32_t *retransmitted, uint32_t *round_trip);

/// Opens a socket for `clinux_tcp_peer` (sock_diag(7)); -1 if the system has none.
int clinux_diag_socket(void);

/// Reads the owner and the IP traffic class of the socket at the other end of a TCP connection.
/// Returns -1 if that socket is closed, or is in another network namespace.
int clinux_tcp_peer(int diag, int connection, uid_t *user, int *traffic_class);

/// Reads who has connected to a unix socket (SO_PEERCRED). Returns 0, or -1.
int clinux_unix_peer(int connection, uid_t *user, pid_t *process);

/// Asks the kernel's routing table which way leads to `destination`, an in_addr or in6_addr by
/// `family`. Sends nothing there. Returns the number of the interface and writes the address from
/// which this machine would send to `source`; returns 0 if there is no way.
unsigned clinux_route(int family, const void *destination, void *source);

/// Whether the interface is a bridge.
int clinux_is_bridge(const char *interface);

/// clock_gettime(2) in nanoseconds, or -1. Here, because which of Swift's modules `struct timespec`
/// comes from depends on what was compiled before.
int64_t clinux_clock_nanoseconds(int clock);

/// When the file was created (statx(2)), in nanoseconds since 1970; 0 if that is not known.
int64_t clinux_creation_nanoseconds(const char *path);

/// The arguments of this program, the first its name, as the kernel passed them; `count` is set to
/// their number.
char **clinux_arguments(int *count);

/// Whether the kernel gives this process the children of others that have ended: it is process 1 of
/// its container, or PR_SET_CHILD_SUBREAPER was set before exec.
int clinux_adopts_orphans(void);

/// Starts `/bin/sh -c command` in a process group of its own, without input, with default signals
/// and with no descriptor of this process. `output` does not block, and gets both of its outputs.
/// Returns 0 or an errno.
int clinux_spawn_shell(const char *command, char *const *environment, pid_t *child, int *output);

/// The exit code of a child, or 128 plus the number of a signal; -1 while it runs. The child is not
/// reaped, so that the number of its group stays taken.
int clinux_exit_code(pid_t child);

/// Makes a non-blocking pipe that is closed on exec, with room for `bytes` if the system allows it.
int clinux_pipe(int ends[], int bytes);

/// splice(2) that does not block.
long clinux_splice(int from, int to, long count);

/// A pointer that each thread has for itself; NULL until it is set.
void clinux_set_thread_pointer(void *pointer);
void *clinux_thread_pointer(void);

/// Whether the name server replies that `host` has no address of either family; it blocks.
int clinux_name_server_denies(const char *host);

/// The cores on which this thread may run; at least 1.
int clinux_cores(void);

/// Names the calling thread, at most 15 bytes.
void clinux_name_thread(const char *name);

/// wcwidth(3) in the locale C.UTF-8, whatever that of the process; -1 for an unknown character.
int clinux_character_width(uint32_t character);

#endif

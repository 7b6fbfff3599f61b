// SPDX-License-Identifier: Apache-2.0
//
// The Linux calls with which GatewayTraffic serves a folder. Each returns -1 with errno if it fails.

#ifndef CFILES_H
#define CFILES_H

#include <stdbool.h>
#include <stdint.h>

struct cfiles_status {
    bool is_file;
    bool is_folder;
    /// False once its last name is deleted.
    bool is_linked;
    /// The bits of chmod(2).
    uint32_t permissions;
    uint64_t device;
    uint64_t inode;
    int64_t size;
    int64_t modified_seconds;
    int64_t modified_nanoseconds;
    /// When the content, the name or the permissions last changed; no program can set this time.
    int64_t changed_seconds;
    int64_t changed_nanoseconds;
    /// Whether a read would write the time of access, by the rule of the mount option relatime.
    bool is_access_due;
};

/// What an event loop may do with the files of a file system.
struct cfiles_system {
    /// Whether open, fstat and close of a file that the kernel has cached ask no server or program.
    bool is_local;
    /// Whether the files are in memory, so that no read waits.
    bool is_memory;
    /// Whether reads write times of access.
    bool notes_access;
};

/// The status of `name` in a folder, without following a link; of `descriptor` itself for "".
int cfiles_status_of(int descriptor, const char *name, struct cfiles_status *status);

/// Describes the file system of a descriptor; an unknown one is not local.
struct cfiles_system cfiles_system_of(int descriptor);

/// Opens a folder only to find names in it (O_PATH); fails for a link.
int cfiles_enter(int folder, const char *name);

/// pread(2) of what the kernel has cached (RWF_NOWAIT).
long cfiles_read_cached(int file, void *bytes, long count, long offset);

/// Waits until the kernel has cached a part of a file, and copies nothing. Returns its length.
long cfiles_load(int file, long count, long offset);

/// sendfile(2).
long cfiles_send(int file, long count, long offset, int socket);

#endif

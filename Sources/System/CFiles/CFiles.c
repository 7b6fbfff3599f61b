// SPDX-License-Identifier: Apache-2.0
#define _GNU_SOURCE
#include "CFiles.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

static bool is_later(struct timespec one, struct timespec other) {
    return one.tv_sec != other.tv_sec ? one.tv_sec > other.tv_sec : one.tv_nsec > other.tv_nsec;
}

int cfiles_status_of(int descriptor, const char *name, struct cfiles_status *status) {
    struct stat found;
    if (fstatat(descriptor, name, &found, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) != 0) return -1;
    bool is_access_noted = is_later(found.st_atim, found.st_mtim) &&
                           is_later(found.st_atim, found.st_ctim) &&
                           found.st_atim.tv_sec > time(NULL) - 86400;
    *status = (struct cfiles_status){
        .is_file = S_ISREG(found.st_mode),
        .is_folder = S_ISDIR(found.st_mode),
        .is_linked = found.st_nlink > 0,
        .permissions = found.st_mode & 07777,
        .device = found.st_dev,
        .inode = found.st_ino,
        .size = found.st_size,
        .modified_seconds = found.st_mtim.tv_sec,
        .modified_nanoseconds = found.st_mtim.tv_nsec,
        .changed_seconds = found.st_ctim.tv_sec,
        .changed_nanoseconds = found.st_ctim.tv_nsec,
        .is_access_due = !is_access_noted,
    };
    return 0;
}

struct cfiles_system cfiles_system_of(int descriptor) {
    struct cfiles_system system = {0};
    struct statfs found;
    if (fstatfs(descriptor, &found) != 0) return system;
    switch ((uint32_t)found.f_type) {
    case TMPFS_MAGIC:
        system.is_local = system.is_memory = true;
        break;
    case EXT4_SUPER_MAGIC:
    case XFS_SUPER_MAGIC:
    case BTRFS_SUPER_MAGIC:
        system.notes_access = !(found.f_flags & (ST_NOATIME | ST_RDONLY));
        // With strictatime, each read is a write.
        system.is_local = !system.notes_access || (found.f_flags & ST_RELATIME);
        break;
    }
    return system;
}

int cfiles_enter(int folder, const char *name) {
    return openat(folder, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

long cfiles_read_cached(int file, void *bytes, long count, long offset) {
    struct iovec buffer = {.iov_base = bytes, .iov_len = (size_t)count};
    return preadv2(file, &buffer, 1, offset, RWF_NOWAIT);
}

long cfiles_load(int file, long count, long offset) {
    int sink = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (sink < 0) return -1;
    long loaded = cfiles_send(file, count, offset, sink);
    close(sink);
    return loaded;
}

long cfiles_send(int file, long count, long offset, int socket) {
    off_t position = offset;
    return sendfile(socket, file, &position, (size_t)count);
}

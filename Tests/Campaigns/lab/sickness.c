// SPDX-License-Identifier: Apache-2.0
//
// Gives one process another time of day and a slow disk; sickness.py loads it with LD_PRELOAD.
// The machine has one clock for all its containers, and not every kernel can throttle a disk.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// The file that SICKNESS_FILE names. sickness.py changes it while the process runs.
struct symptoms {
    int64_t clock_seconds, sync_milliseconds;
};

static const struct symptoms none;
static const volatile struct symptoms *symptoms = &none;
static int (*read_clock)(clockid_t, struct timespec *);

__attribute__((constructor)) static void load(void) {
    const char *path = getenv("SICKNESS_FILE");
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    void *mapped = mmap(NULL, sizeof none, PROT_READ, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) abort();
    close(file);
    symptoms = mapped;
    read_clock = dlsym(RTLD_NEXT, "clock_gettime");
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = read_clock ? read_clock(clock, time) : syscall(SYS_clock_gettime, clock, time);
    if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) {
        time->tv_sec += symptoms->clock_seconds;
    }
    return result;
}

time_t time(time_t *result) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (result) *result = now.tv_sec;
    return now.tv_sec;
}

// Converts a deadline for the kernel, whose clock has not stepped. Returns the deadline's clock.
static clockid_t convert(struct timespec *deadline) {
    // No machine has run for thirty years.
    if (deadline->tv_sec < 1000000000) return CLOCK_MONOTONIC;
    deadline->tv_sec -= symptoms->clock_seconds;
    return CLOCK_REALTIME;
}

int sem_timedwait(sem_t *semaphore, const struct timespec *until) {
    struct timespec deadline = *until;
    return sem_clockwait(semaphore, convert(&deadline), &deadline);
}

int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *lock,
                           const struct timespec *until) {
    struct timespec deadline = *until;
    return pthread_cond_clockwait(cond, lock, convert(&deadline), &deadline);
}

// Waits in steps, so that a cure also ends a wait that has begun.
static int sync_slowly(long call, int file) {
    for (int64_t waited = 0; waited < symptoms->sync_milliseconds; waited += 50) usleep(50000);
    return syscall(call, file);
}

int fsync(int file) { return sync_slowly(SYS_fsync, file); }

int fdatasync(int file) { return sync_slowly(SYS_fdatasync, file); }

// SPDX-License-Identifier: Apache-2.0
//
// Preloaded by counted_bodies.py: sums the bytes that a program copies or fills through libc, in the
// file that $COPIED names.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>

static atomic_size_t early, *sum = &early;

__attribute__((constructor)) static void map_sum(void) {
    int file = open(getenv("COPIED"), O_RDWR | O_CLOEXEC);
    sum = mmap(NULL, sizeof *sum, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
}

#define COUNTED(name, Source)                                \
    void *name(void *target, Source source, size_t count) {  \
        static void *(*original)(void *, Source, size_t);    \
        if (!original) original = dlsym(RTLD_NEXT, #name);   \
        *sum += count;                                       \
        return original(target, source, count);              \
    }

COUNTED(memcpy, const void *)
COUNTED(memmove, const void *)
COUNTED(memset, int)

// SPDX-License-Identifier: Apache-2.0
//
// Tells the thread sanitizer when a contended `Mutex` is locked and unlocked.
//
// These two slow paths are in Swift's Synchronization library, which is not instrumented, so the
// sanitizer would report correct uses as races. A program that is linked with this file calls the
// functions here, and they call the library's.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdint.h>

#define LOCK "$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF"
#define UNLOCK "$s15Synchronization12_MutexHandleV11_unlockSlowyyF"
#define METHOD __attribute__((swiftcall))
#define SELF __attribute__((swift_context))

// The handle's address is that of the atomic word, on which the inlined fast paths synchronise.
METHOD void lock(uint32_t thread, void *handle SELF) __asm__(LOCK);
METHOD void unlock(void *handle SELF) __asm__(UNLOCK);
void __tsan_acquire(void *address);
void __tsan_release(void *address);

static __typeof__(lock) *library_lock;
static __typeof__(unlock) *library_unlock;

__attribute__((constructor)) static void find_library(void) {
    library_lock = dlsym(RTLD_NEXT, LOCK);
    library_unlock = dlsym(RTLD_NEXT, UNLOCK);
}

METHOD void lock(uint32_t thread, void *handle SELF) {
    library_lock(thread, handle);
    __tsan_acquire(handle);
}

METHOD void unlock(void *handle SELF) {
    __tsan_release(handle);
    library_unlock(handle);
}

// SPDX-License-Identifier: Apache-2.0
//
// A small process that kills the process groups of pingctl's commands when pingctl ends, however it
// ends. It is written in C, because Swift's runtime cannot be used after fork(2).

#ifndef CWATCHDOG_H
#define CWATCHDOG_H

#include <sys/types.h>

/// Starts the watchdog, unless it runs already. Returns 0, or an error number.
int cwatchdog_start(void);

/// Has the group killed when this process ends.
void cwatchdog_add(pid_t group);

/// Takes that back, because the system may give the number to another process.
void cwatchdog_remove(pid_t group);

#endif

// SPDX-License-Identifier: Apache-2.0
//
// A small process that kills the process groups of pingctl's commands when pingctl ends, however it
// ends. It is written in C, because Swift's runtime cannot be used after fork(2).

#ifndef CWATCHDOG_H
#define CWATCHDOG_H

#include <sys/types.h>

/// Starts the watchdog, unless it runs already. Returns 0, or an error number.
int cwatchdog_start(void);

/// Starts a command with these standard files, in a new group that is killed when this process
/// ends. Returns its process id, or a negative error number.
pid_t cwatchdog_spawn(char *const arguments[], char *const environment[], const int files[3]);

/// Spares the group, because the system may give the number to another process.
void cwatchdog_remove(pid_t group);

/// Makes this process the parent of the processes that its commands leave behind.
void cwatchdog_adopt_orphans(void);

#endif
